package fsm

import "strconv"

// String is the word in the column OP of the history.
func (o Op) String() string {
	switch o {
	case OpConfig:
		return "CONFIG"
	case OpEnable:
		return "ENABLE"
	case OpDisable:
		return "DISABLE"
	case OpStop:
		return "STOP"
	case OpRemove:
		return "REMOVE"
	case OpStatus:
		return "STATUS"
	case OpDrain:
		return "DRAIN"
	case OpHold:
		return "HOLD"
	case OpRelease:
		return "RELEASE"
	case OpDrop:
		return "DROP"
	case OpForm:
		return "FORM"
	case OpSettings:
		return "SETTINGS"
	case OpTick:
		return "TICK"
	case OpExpire:
		return "EXPIRE"
	case OpSchema:
		return "SCHEMA"
	case OpBar:
		return "BAR"
	}
	return "OP" + strconv.Itoa(int(o))
}

// String is the word for it in INFO.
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

// String gives OK or MEM.
func (c Code) String() string {
	if c == OK {
		return "OK"
	}
	return "MEM"
}

// String is drain, hold, or "" for none, as the API has it.
func (m HoldMode) String() string {
	switch m {
	case HoldDrain:
		return "drain"
	case HoldAll:
		return "hold"
	}
	return ""
}

// Effective says which requests a context takes: the stricter of what the worker says and of what
// operators want.
type Effective uint8

// The stricter, the higher.
const (
	EffEnabled  Effective = 1 // everything
	EffDisabled Effective = 2 // requests of its sessions: disabled, or drained
	EffStopped  Effective = 3 // nothing: stopped, or held
)

// String is the word for it in INFO.
func (e Effective) String() string { return Status(e).String() }

// URL says where the worker listens: "ajp://10.0.1.21:8009".
func (c *NodeConfig) URL() string { return c.Type + "://" + c.address() }

// address identifies the one worker that an address can have, whatever its type.
func (c *NodeConfig) address() string { return Lower(c.Host) + ":" + strconv.Itoa(c.Port) }

// Lower changes only ASCII letters. Unicode's tables change with the version of Go, and all
// replicas must get the same result.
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

// sameAlias compares two aliases without regard to the case of ASCII letters. A worker may have
// thousands of them.
func sameAlias(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		if x, y := a[i], b[i]; x != y && lower(x) != lower(y) {
			return false
		}
	}
	return true
}

func lower(b byte) byte {
	if 'A' <= b && b <= 'Z' {
		return b + 'a' - 'A'
	}
	return b
}
