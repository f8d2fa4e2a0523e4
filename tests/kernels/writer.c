/* writer fcntl|flock FOLDER NAME: again and again appends a record to a file in FOLDER under that kind of lock, syncs it,
   and only then acknowledges it. While FOLDER is not there, which is on the file system under test, it waits.
   At full pace the writers take half of an emulated processor, so they keep it only while /run/writer.fast exists. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

enum { kRecord = 32, kRounds = 20000, kHoldUs = 20000, kFastUs = 700000, kSlowUs = 3000000 };

static bool append(int fd, bool posix, const char* record) {
    struct flock all = {.l_type = F_WRLCK};
    if ((posix ? fcntl(fd, F_SETLKW, &all) : flock(fd, LOCK_EX)) != 0) return false;
    const off_t end = lseek(fd, 0, SEEK_END);
    usleep(kHoldUs); /* a second holder of the lock would write to the same place */
    return end >= 0 && pwrite(fd, record, kRecord, end) == kRecord && fsync(fd) == 0;
}

int main(int argc, char** argv) {
    char path[256], record[2 * kRecord];
    if (argc != 4) return 2;
    snprintf(path, sizeof path, "%s/%s", argv[2], argv[1]);
    setlinebuf(stdout);
    for (int round = 0; round < kRounds; ++round, usleep(access("/run/writer.fast", F_OK) == 0 ? kFastUs : kSlowUs)) {
        const int fd = open(path, O_RDWR | O_CREAT, 0644);
        if (fd < 0) continue;
        snprintf(record, sizeof record, "%-8.8s %-5.5s %010ld.%05d\n", argv[3], argv[1], (long)time(NULL), round);
        if (append(fd, strcmp(argv[1], "fcntl") == 0, record)) printf("acknowledged %s", record);
        close(fd);
    }
    return 0;
}
