package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/quorate/quorate/fsm/internal/canonical"
)

// Size limits of an entry and a command. The largest commands come from a restore, where one
// command carries all aliases and contexts of a worker.
const (
	MaxEntryBytes   = 4 << 20
	MaxCommandBytes = 2 << 20
)

var (
	// ErrSchema means that a newer binary wrote the data. The replica must stop rather than skip
	// it.
	ErrSchema = errors.New("unknown schema version")
	// ErrChecksum means that the data is corrupt.
	ErrChecksum = errors.New("checksum mismatch")
	// ErrTooLarge means that the entry exceeds MaxEntryBytes.
	ErrTooLarge = errors.New("entry too large")
)

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// EncodeEntry returns the bytes that Raft stores: a msgpack array [schema version, leader time in
// Unix ms, [commands]], followed by its CRC-32C as 4 big-endian bytes. The checksum is needed
// because bbolt, which stores the log, does not checksum its data pages.
func EncodeEntry(e Entry) ([]byte, error) {
	if why := e.unsupportedField(); why != "" {
		return nil, fmt.Errorf("encode entry of version %d: %s", e.Schema, why)
	}
	w := getScratch()
	defer scratchPool.Put(w)
	e.write(w)
	n := len(w.Buffer)
	if n+4 > MaxEntryBytes {
		return nil, fmt.Errorf("encode entry of %d commands: %d bytes: %w", len(e.Commands), n+4, ErrTooLarge)
	}
	b := make([]byte, n, n+4)
	copy(b, w.Buffer)
	return binary.BigEndian.AppendUint32(b, checksum(b)), nil
}

// DecodeEntry decodes the output of EncodeEntry. It returns ErrChecksum if the data is corrupt. If
// this binary does not support the entry's version, it returns ErrSchema and an entry in which only
// Schema is set.
func DecodeEntry(b []byte) (Entry, error) {
	if len(b) > MaxEntryBytes {
		return Entry{}, fmt.Errorf("decode entry: %d bytes: %w", len(b), ErrTooLarge)
	}
	if len(b) < 4 {
		return Entry{}, fmt.Errorf("decode entry: %d bytes: %w", len(b), ErrChecksum)
	}
	body, end := b[:len(b)-4], b[len(b)-4:]
	if binary.BigEndian.Uint32(end) != checksum(body) {
		return Entry{}, fmt.Errorf("decode entry: %w", ErrChecksum)
	}
	var e Entry
	if err := canonical.DecodeExactly(body, e.read); err != nil {
		return Entry{Schema: e.Schema}, fmt.Errorf("decode entry: %w", err)
	}
	return e, nil
}

// isSupportedSchema reports whether this binary can decode and apply a schema version.
func isSupportedSchema(version uint16) bool { return version >= 1 && version <= SchemaVersion }

func (e *Entry) write(w *canonical.Writer) {
	w.Array(3)
	w.Int(int64(e.Schema))
	w.Int(e.Time)
	w.Array(len(e.Commands))
	for i := range e.Commands {
		e.Commands[i].write(w)
	}
}

func (e *Entry) read(r *canonical.Reader) {
	n := r.ArrayLen()
	e.Schema = uint16(r.BoundedInt(1<<16 - 1))
	if r.Err == nil && !isSupportedSchema(e.Schema) {
		r.Err = fmt.Errorf("schema version %d (this binary supports up to %d): %w", e.Schema, SchemaVersion, ErrSchema)
	}
	if r.Err == nil && n != 3 {
		r.Err = fmt.Errorf("entry has %d fields: %w", n, canonical.ErrNotCanonical)
	}
	e.Time = r.Int()
	e.Commands = canonical.ReadList(r, func() (c Command) { c.read(r); return })
	if why := e.unsupportedField(); r.Err == nil && why != "" {
		r.Err = fmt.Errorf("%s: %w", why, canonical.ErrNotCanonical)
	}
}

func (c *Command) write(w *canonical.Writer) {
	// The optional elements are the payload if the operation has one, and otherwise the page and the marks.
	payload := c.Op.definition().payload
	optional := 0
	switch {
	case payload != nil:
		if payload.isSetIn(c) {
			optional = 1
		}
	case c.marks != (commandMarks{}):
		optional = 2
	case c.Page != "":
		optional = 1
	}
	w.Array(20 + optional)
	w.ID(c.ID)
	w.Int(int64(c.Origin))
	w.Str(c.Replica)
	w.Str(c.Source)
	w.Int(int64(c.Op))
	w.Str(string(c.Route))
	w.Bool(c.Whole)
	if c.Config == nil {
		w.Null()
	} else {
		c.Config.write(w)
	}
	canonical.WriteStrings(w, c.Aliases)
	canonical.WriteStrings(w, c.Contexts)
	w.Int(int64(c.Load))
	canonical.WriteStrings(w, c.Gone)
	w.Str(c.By)
	w.Str(c.Reason)
	w.Str(c.Alias)
	w.Str(string(c.Context))
	w.Str(c.ClusterID)
	if c.Settings == nil {
		w.Null()
	} else {
		c.Settings.write(w)
	}
	w.Int(int64(c.Version))
	w.Str(c.ReplicaID)
	switch {
	case optional > 0 && payload != nil:
		payload.write(w, c)
	case optional > 0:
		w.Str(c.Page)
	}
	if optional > 1 {
		c.marks.write(w)
	}
}

func (c *Command) read(r *canonical.Reader) {
	optional := r.ArrayWithUpTo(20, 2)
	r.Bytes(c.ID[:])
	c.Origin = Origin(r.BoundedInt(255))
	c.Replica = r.InternedStr()
	c.Source = r.InternedStr()
	c.Op = Op(r.BoundedInt(255))
	c.Route = JVMRoute(r.Str())
	c.Whole = r.Bool()
	if !r.SkipNil() {
		c.Config = new(NodeConfig)
		c.Config.read(r)
	}
	c.Aliases = canonical.ReadStrings[string](r)
	c.Contexts = canonical.ReadStrings[Path](r)
	c.Load = int(r.Int())
	c.Gone = canonical.ReadStrings[JVMRoute](r)
	c.By = r.Str()
	c.Reason = r.Str()
	c.Alias = r.Str()
	c.Context = Path(r.Str())
	c.ClusterID = r.Str()
	if !r.SkipNil() {
		c.Settings = new(Settings)
		c.Settings.read(r)
	}
	c.Version = uint16(r.BoundedInt(1<<16 - 1))
	c.ReplicaID = r.Str()
	payload := c.Op.definition().payload
	switch {
	case optional > 0 && payload != nil:
		*c = payload.read(r, *c)
	case optional > 0:
		c.Page = r.Str()
	}
	if optional > 1 {
		c.marks.read(r)
	}
}

// EncodeMsgpack writes the canonical encoding of c, in which followers forward commands to the
// leader.
func (c *Command) EncodeMsgpack(e *msgpack.Encoder) error {
	w := getScratch()
	defer scratchPool.Put(w)
	c.write(w)
	_, err := e.Writer().Write(w.Buffer)
	return err
}

// DecodeMsgpack decodes the output of EncodeMsgpack.
func (c *Command) DecodeMsgpack(d *msgpack.Decoder) error {
	r := canonical.NewReader(d)
	c.read(r)
	return r.Err
}
