/* Adds SHIFT_S to the wall clock of a process tree; wall_clock.py builds it. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static int ask_kernel(clockid_t clock, struct timespec *now) {
    return syscall(SYS_clock_gettime, clock, now);
}

/* Other libraries may read the clock before `find_clock` has run. */
static int (*read_clock)(clockid_t, struct timespec *) = ask_kernel;

__attribute__((constructor)) static void find_clock(void) {
    read_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = read_clock(clock, now);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += SHIFT_S;
    return result;
}

int gettimeofday(struct timeval *now, void *zone) {
    struct timespec exact;
    int result = clock_gettime(CLOCK_REALTIME, &exact);
    TIMESPEC_TO_TIMEVAL(now, &exact);
    return result;
}

time_t time(time_t *copy) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (copy)
        *copy = now.tv_sec;
    return now.tv_sec;
}

/* Postgres is started with an environment of its own. After vfork, only the stack may be used. */
int execve(const char *path, char *const arguments[], char *const given[]) {
    size_t count = 0;
    while (given[count])
        count++;
    char *environment[count + 2];
    environment[0] = "LD_PRELOAD=" LIBRARY;
    memcpy(environment + 1, given, (count + 1) * sizeof *given);
    return syscall(SYS_execve, path, arguments, environment);
}
