package fsm

import "strconv"

// String returns the name used in INFO replies.
func (s Status) String() string {
	switch s {
	case Enabled:
		return "ENABLED"
	case Disabled:
		return "DISABLED"
	case Stopped:
		return "STOPPED"
	}
	return "STATUS" + strconv.Itoa(int(s))
}

// String returns "OK" or "MEM".
func (c Code) String() string {
	if c == OK {
		return "OK"
	}
	return "MEM"
}

// String returns the name used in the admin API: "drain", "hold", or "" for HoldNone.
func (m HoldMode) String() string {
	switch m {
	case HoldDrain:
		return "drain"
	case HoldAll:
		return "hold"
	}
	return ""
}

// Effective is the status that determines which requests a context accepts: the stricter of the
// status that the worker reported and any operator's hold.
type Effective uint8

// The effective statuses, in order of increasing strictness.
const (
	EffEnabled  Effective = 1 // accepts all requests
	EffDisabled Effective = 2 // disabled or drained: accepts only existing sessions
	EffStopped  Effective = 3 // stopped or held: accepts no requests
)

// String returns the name used in INFO replies.
func (e Effective) String() string { return Status(e).String() }

// URL returns the worker's URL, for example "ajp://10.0.1.21:8009".
func (c *NodeConfig) URL() string { return c.Type + "://" + c.address() }

// address returns the worker's host:port. At most one self-registered worker can use an address,
// regardless of protocol.
func (c *NodeConfig) address() string { return Lower(c.Host) + ":" + strconv.Itoa(c.Port) }

// Lower converts ASCII letters to lower case and leaves other characters unchanged. strings.ToLower
// is unsuitable because the Unicode tables vary between Go versions, and all replicas must get the
// same result.
func Lower(s string) string {
	for i := range len(s) {
		if 'A' <= s[i] && s[i] <= 'Z' {
			b := []byte(s)
			for j := i; j < len(b); j++ {
				if 'A' <= b[j] && b[j] <= 'Z' {
					b[j] += 'a' - 'A'
				}
			}
			return string(b)
		}
	}
	return s
}

// sameAlias reports whether two aliases are equal under ASCII case folding. It does not allocate,
// because a worker can have thousands of aliases.
func sameAlias(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if x, y := a[i], b[i]; x != y && lowerByte(x) != lowerByte(y) {
			return false
		}
	}
	return true
}

func lowerByte(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}
