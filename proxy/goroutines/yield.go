package goroutines

import "runtime"

// Turn lets other goroutines run before one waits for bytes that will come soon. On a busy processor they have
// come meanwhile: then one read finds them, and nobody has to be woken for them. With processors to spare this
// would only wake one of them. So a Turn does it while it helps, and tries it the first time and then once in 32.
type Turn struct{ calls, keen uint8 }

// mostKeen is how often in a row it may fail to help before a Turn gives up.
const mostKeen = 8

// Yield is called before each read, and Helped after it.
func (t *Turn) Yield() {
	if t.due() {
		runtime.Gosched()
	}
}

func (t *Turn) due() bool {
	t.calls++
	return t.keen > 0 || t.calls%32 == 1
}

// Helped notes whether the bytes were there at the first look.
func (t *Turn) Helped(yes bool) {
	if yes {
		t.keen = mostKeen
	} else if t.keen > 0 {
		t.keen--
	}
}
