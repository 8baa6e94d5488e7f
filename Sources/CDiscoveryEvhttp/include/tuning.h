#ifndef CEVHTTP_TUNING_H
#define CEVHTTP_TUNING_H

// Lets each thread reuse the small blocks that libevent frees. All blocks stay those of malloc, so
// it does not matter what libevent has allocated before, and `free` takes any of them.
void discovery_recycle_event_memory(void);

// Frees the blocks that the calling thread has kept. To be called before the thread ends.
void discovery_drop_event_memory(void);

#endif
