/*
 * delay DEVICE DELAY_US JITTER_US OVERTAKING - a long wire for kernels without netem.
 *
 * Every packet that is routed into the tun device DEVICE comes out of it again DELAY_US later, give or take JITTER_US.
 * Packets keep their order, except for OVERTAKING of 1000: those take the shortest time and pass what is in front of them.
 */
#define _GNU_SOURCE
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { SECOND = 1000000, SLOTS = 1 << 14, MTU = 1500, BATCH = 32 };

static struct lane {
    struct packet {
        int64_t due;
        ssize_t size;
        char bytes[MTU];
    } packets[SLOTS];
    unsigned first, end;
} usual, fast;

static int64_t now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * SECOND + t.tv_nsec / 1000;
}

/* Writes what is due; returns the time until the next packet is, at most `wait`. */
static int64_t release(struct lane* lane, int tun, int64_t wait) {
    for (; lane->first != lane->end; lane->first++) {
        const struct packet* packet = &lane->packets[lane->first % SLOTS];
        const int64_t left = packet->due - now();
        if (left > 0) return left < wait ? left : wait;
        if (write(tun, packet->bytes, packet->size) < 0) err(1, "write");
    }
    return wait;
}

int main(int argc, char** argv) {
    if (argc != 5) errx(2, "usage: delay DEVICE DELAY_US JITTER_US OVERTAKING");
    const int delay = atoi(argv[2]), jitter = atoi(argv[3]), overtaking = atoi(argv[4]);
    const int tun = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    struct ifreq device = {.ifr_flags = IFF_TUN | IFF_NO_PI};

    snprintf(device.ifr_name, sizeof device.ifr_name, "%s", argv[1]);
    if (tun < 0 || ioctl(tun, TUNSETIFF, &device) < 0) err(1, "%s", argv[1]);
    prctl(PR_SET_TIMERSLACK, 1000);
    for (;;) {
        const int64_t wait = release(&usual, tun, release(&fast, tun, SECOND - 1));
        ppoll(&(struct pollfd){tun, POLLIN, 0}, 1, &(struct timespec){0, wait * 1000}, NULL);
        for (int i = 0; i < BATCH; i++) {
            struct lane* lane = random() % 1000 < overtaking ? &fast : &usual;
            struct packet* packet = &lane->packets[lane->end % SLOTS];
            if (lane->end - lane->first == SLOTS) errx(1, "more than %d packets under way", SLOTS);
            if ((packet->size = read(tun, packet->bytes, MTU)) <= 0) break;
            packet->due = now() + delay - jitter + (lane == &fast ? 0 : random() % (2 * jitter + 1));
            lane->end++;
        }
    }
}
