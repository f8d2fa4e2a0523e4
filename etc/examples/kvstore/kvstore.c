/*
 * kvstore - a replicated key-value store on libmotet-rsm, for the nodes 1, 2 and 3.
 *
 *   cc kvstore.c $(pkg-config --cflags --libs motet-rsm) -o kvstore
 *   kvstore --node N [--updates COUNT] [--rate PER_SECOND] [--directory DIR]
 *
 * Each replica writes COUNT updates, and says "done HASH" when it has applied those of all three. Partitions, crashes and newcomers
 * are the library's matter. What is left to the application is the outcome RSM_UNKNOWN, and its own restart: updates carry their
 * writer and number, so a writer can repeat what it is not sure of, and apply() passes over what the store has already.
 */
#include <inttypes.h>
#include <motet/rsm.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define KEYS 4096
#define WRITERS 3

struct update {
	uint32_t writer, number, key, value;
};

static struct {
	uint64_t applied, next[WRITERS + 1], value[KEYS];
} store;

static uint32_t node, written;
static volatile sig_atomic_t stopping;

static void apply(void *context, uint64_t index, const void *command, size_t size, rsm_out *result)
{
	(void)context, (void)index, (void)result;
	struct update u;
	if (size != sizeof u) return;
	memcpy(&u, command, sizeof u);
	if (u.writer > WRITERS || u.key >= KEYS || u.number != store.next[u.writer]) return;
	store.value[u.key] = store.value[u.key] * 31 + u.value; /* another order would give another store */
	store.next[u.writer]++;
	store.applied++;
}

static int save(void *context, rsm_out *to) { return (void)context, rsm_write(to, &store, sizeof store); }
static int restore(void *context, rsm_in *from) { return (void)context, rsm_read(from, &store, sizeof store); }

static void done(void *context, uint64_t request, rsm_outcome outcome, const void *result, size_t size)
{
	(void)context, (void)request, (void)result, (void)size;
	if (outcome != RSM_APPLIED) written = (uint32_t)store.next[node];
}

static void status(void *context, const rsm_status *now)
{
	static const char *const names[] = { "syncing", "primary", "minority" };
	(void)context;
	printf("view: %s, leader %u, %u voters\n", names[now->state], now->leader, now->voters);
}

static uint64_t hash_of_store(void)
{
	uint64_t hash = 14695981039346656037u; /* FNV-1a */
	for (size_t i = 0; i < sizeof store; i++) hash = (hash ^ ((const unsigned char *)&store)[i]) * 1099511628211u;
	return hash;
}

static double seconds(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec + now.tv_nsec / 1e9;
}

static void stop(int signal_number) { stopping = signal_number; }

int main(int argc, char **argv)
{
	static const uint32_t nodes[WRITERS] = { 1, 2, 3 };
	const rsm_callbacks callbacks = { apply, save, restore, done, status };
	rsm_options options = { .group = "kvstore", .nodes = nodes, .node_count = WRITERS };
	uint32_t updates = 0;
	double rate = 1500;
	for (int i = 1; i + 1 < argc; i += 2) {
		if (!strcmp(argv[i], "--node")) node = (uint32_t)atoi(argv[i + 1]);
		else if (!strcmp(argv[i], "--updates")) updates = (uint32_t)atoi(argv[i + 1]);
		else if (!strcmp(argv[i], "--rate")) rate = atof(argv[i + 1]);
		else if (!strcmp(argv[i], "--directory")) options.directory = argv[i + 1];
	}
	if (node < 1 || node > WRITERS || rate <= 0) return fputs("kvstore: --node must be 1 to 3, and --rate above 0\n", stderr), 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	signal(SIGTERM, stop);
	signal(SIGINT, stop);
	status(NULL, &(rsm_status){ .state = RSM_MINORITY });

	rsm *replica = NULL;
	cs_error_t result = rsm_open(&options, &callbacks, NULL, &replica);
	int finished = 0;
	for (double due = 0, report = 0; result == CS_OK && !stopping; result = rsm_dispatch(replica)) {
		const double now = seconds();
		if (written < store.next[node]) written = (uint32_t)store.next[node]; /* before a restart */
		if (due < now - 0.1) due = now;
		for (; written < updates && due <= now; written++, due += 1 / rate) {
			const struct update u = { node, written, (written * 7919 + node * 131) % KEYS, written << 8 | node };
			if (rsm_submit(replica, &u, sizeof u, NULL) != CS_OK) break; /* in a minority, for example */
		}
		if (now >= report) report = now + 0.25, printf("applied %" PRIu64 " written %u\n", store.applied, written);
		if (updates > 0 && store.applied == (uint64_t)WRITERS * updates && !finished++)
			printf("done %016" PRIx64 " applied %" PRIu64 "\n", hash_of_store(), store.applied);
		poll(&(struct pollfd){ rsm_fd(replica), POLLIN, 0 }, 1, 10);
	}
	if (result != CS_OK) fprintf(stderr, "kvstore: %s\n", rsm_error(replica));
	rsm_close(replica);
	return result != CS_OK;
}
