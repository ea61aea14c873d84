package syncutil

// Mutex is a sync.Mutex for simulations, too. In a bubble of testing/synctest the clock stands still while
// a goroutine waits for a sync.Mutex. So whoever holds that must not wait for time to pass, nor for another
// replica. Make it with New.
type Mutex chan struct{}

// New returns an open one.
func NewMutex() Mutex { return make(Mutex, 1) }

// Lock waits until the mutex is open, and closes it.
func (m Mutex) Lock() { m <- struct{}{} }

// Unlock opens the mutex.
func (m Mutex) Unlock() { <-m }
