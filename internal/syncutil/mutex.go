package syncutil

// A Mutex is a channel-based lock for use under testing/synctest. The fake clock does not advance
// while a goroutine is blocked on a sync.Mutex, so use this type for any lock that is held across a
// sleep or an RPC. Create it with NewMutex.
type Mutex chan struct{}

// NewMutex returns an unlocked Mutex.
func NewMutex() Mutex { return make(Mutex, 1) }

// Lock locks m, blocking until it is available.
func (m Mutex) Lock() { m <- struct{}{} }

// Unlock unlocks m.
func (m Mutex) Unlock() { <-m }
