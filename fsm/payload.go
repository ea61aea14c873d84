package fsm

import "github.com/quorate/quorate/fsm/internal/canonical"

// A payloadCodec handles one type of payload: the record that a command carries in addition to the
// common fields. It is encoded as the optional last element of the command, in place of the page.
// Except for isSetIn and read, the methods require that the command has such a payload.
type payloadCodec interface {
	isSetIn(*Command) bool
	write(*canonical.Writer, *Command)
	// read returns the command with the decoded payload. It takes a copy, because a pointer would
	// move every decoded command to the heap, including those without a payload.
	read(*canonical.Reader, Command) Command
	size(*Command) int
	rename(Names, *Command)
	hasSecrets() bool
	redact(*Command) // requires hasSecrets
}

// A payloadOf is the payloadCodec for the type P. Its fields determine the encoding, the size and
// the pseudonyms. Operations that have the same type of payload must share one payloadOf. Copies of
// a command share its payload, so a payload is replaced and never modified.
type payloadOf[P any] struct {
	fields fieldTable[P]

	// The remaining fields are optional.

	field    func(*Command) **P          // a released operation's field of Command; replaces Command.payload
	decode   func(*P, *canonical.Reader) // replaces fields.read, to reject values that cannot be used
	estimate func(*P) int                // replaces fields.size
	redacted func(*P) *P                 // returns a copy with its secrets masked
}

// get returns the payload of c, or nil if c has none of type P.
func (p *payloadOf[P]) get(c *Command) *P {
	if p.field != nil {
		return *p.field(c)
	}
	value, _ := c.payload.(*P)
	return value
}

func (p *payloadOf[P]) set(c *Command, value *P) {
	if p.field != nil {
		*p.field(c) = value
		return
	}
	c.payload = value
}

func (p *payloadOf[P]) isSetIn(c *Command) bool { return p.get(c) != nil }

func (p *payloadOf[P]) write(w *canonical.Writer, c *Command) { p.fields.write(w, p.get(c)) }

func (p *payloadOf[P]) read(r *canonical.Reader, c Command) Command {
	value := new(P)
	if p.decode != nil {
		p.decode(value, r)
	} else {
		p.fields.read(r, value)
	}
	p.set(&c, value)
	return c
}

func (p *payloadOf[P]) size(c *Command) int {
	if p.estimate != nil {
		return p.estimate(p.get(c))
	}
	return p.fields.size(p.get(c))
}

func (p *payloadOf[P]) rename(n Names, c *Command) {
	p.set(c, new(p.fields.withPseudonyms(p.get(c), n)))
}

func (p *payloadOf[P]) hasSecrets() bool { return p.redacted != nil }

func (p *payloadOf[P]) redact(c *Command) { p.set(c, p.redacted(p.get(c))) }

// The following methods visit every payload of a command, even one that its operation does not use.

// PayloadSize estimates the encoded size of the data that is specific to the operation of c, such as
// an ACME record or a list of host names. It returns 0 if c has none.
func (c *Command) PayloadSize() (n int) {
	for _, p := range payloadCodecs {
		if p.isSetIn(c) {
			n += p.size(c)
		}
	}
	return n
}

func (c *Command) renamePayload(n Names) {
	for _, p := range payloadCodecs {
		if p.isSetIn(c) {
			p.rename(n, c)
		}
	}
}

func (c *Command) hasSecretPayload() bool {
	for _, p := range payloadCodecs {
		if p.hasSecrets() && p.isSetIn(c) {
			return true
		}
	}
	return false
}

func (c *Command) redactPayload() {
	for _, p := range payloadCodecs {
		if p.hasSecrets() && p.isSetIn(c) {
			p.redact(c)
		}
	}
}
