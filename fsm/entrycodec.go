package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/vmihailenco/msgpack/v5"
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
	n := len(w.b)
	if n+4 > MaxEntryBytes {
		return nil, fmt.Errorf("encode entry of %d commands: %d bytes: %w", len(e.Commands), n+4, ErrTooLarge)
	}
	b := make([]byte, n, n+4)
	copy(b, w.b)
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
	if err := decodeExactly(body, e.read); err != nil {
		return Entry{Schema: e.Schema}, fmt.Errorf("decode entry: %w", err)
	}
	return e, nil
}

// decodeExactly calls read to decode one value, and fails unless that consumes all of b.
func decodeExactly(b []byte, read func(*reader)) error {
	in := bytes.NewReader(b)
	d := msgpack.GetDecoder()
	defer msgpack.PutDecoder(d)
	d.Reset(in)
	r := reader{d: d, names: internCachePool.Get().(*internCache)}
	defer internCachePool.Put(r.names)
	read(&r)
	if r.err == nil && in.Len() > 0 {
		r.err = fmt.Errorf("%d trailing bytes: %w", in.Len(), errNotCanonical)
	}
	return r.err
}

// isSupportedSchema reports whether this binary can decode and apply a schema version.
func isSupportedSchema(version uint16) bool { return version >= 1 && version <= SchemaVersion }

func (e *Entry) write(w *writer) {
	w.array(3)
	w.int(int64(e.Schema))
	w.int(e.Time)
	w.array(len(e.Commands))
	for i := range e.Commands {
		e.Commands[i].write(w)
	}
}

func (e *Entry) read(r *reader) {
	n := r.arrayLen()
	e.Schema = uint16(r.boundedInt(1<<16 - 1))
	if r.err == nil && !isSupportedSchema(e.Schema) {
		r.err = fmt.Errorf("schema version %d (this binary supports up to %d): %w", e.Schema, SchemaVersion, ErrSchema)
	}
	if r.err == nil && n != 3 {
		r.err = fmt.Errorf("entry has %d fields: %w", n, errNotCanonical)
	}
	e.Time = r.int()
	e.Commands = readList(r, func() (c Command) { c.read(r); return })
	if why := e.unsupportedField(); r.err == nil && why != "" {
		r.err = fmt.Errorf("%s: %w", why, errNotCanonical)
	}
}

func (c *Command) write(w *writer) {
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
	w.array(20 + optional)
	w.id(c.ID)
	w.int(int64(c.Origin))
	w.str(c.Replica)
	w.str(c.Source)
	w.int(int64(c.Op))
	w.str(string(c.Route))
	w.bool(c.Whole)
	if c.Config == nil {
		w.null()
	} else {
		c.Config.write(w)
	}
	writeStrings(w, c.Aliases)
	writeStrings(w, c.Contexts)
	w.int(int64(c.Load))
	writeStrings(w, c.Gone)
	w.str(c.By)
	w.str(c.Reason)
	w.str(c.Alias)
	w.str(string(c.Context))
	w.str(c.ClusterID)
	if c.Settings == nil {
		w.null()
	} else {
		c.Settings.write(w)
	}
	w.int(int64(c.Version))
	w.str(c.ReplicaID)
	switch {
	case optional > 0 && payload != nil:
		payload.write(w, c)
	case optional > 0:
		w.str(c.Page)
	}
	if optional > 1 {
		c.marks.write(w)
	}
}

func (c *Command) read(r *reader) {
	optional := r.arrayWithUpTo(20, 2)
	r.bytes(c.ID[:])
	c.Origin = Origin(r.boundedInt(255))
	c.Replica = r.internedStr()
	c.Source = r.internedStr()
	c.Op = Op(r.boundedInt(255))
	c.Route = JVMRoute(r.str())
	c.Whole = r.bool()
	if !r.skipNil() {
		c.Config = new(NodeConfig)
		c.Config.read(r)
	}
	c.Aliases = readStrings[string](r)
	c.Contexts = readStrings[Path](r)
	c.Load = int(r.int())
	c.Gone = readStrings[JVMRoute](r)
	c.By = r.str()
	c.Reason = r.str()
	c.Alias = r.str()
	c.Context = Path(r.str())
	c.ClusterID = r.str()
	if !r.skipNil() {
		c.Settings = new(Settings)
		c.Settings.read(r)
	}
	c.Version = uint16(r.boundedInt(1<<16 - 1))
	c.ReplicaID = r.str()
	payload := c.Op.definition().payload
	switch {
	case optional > 0 && payload != nil:
		*c = payload.read(r, *c)
	case optional > 0:
		c.Page = r.str()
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
	_, err := e.Writer().Write(w.b)
	return err
}

// DecodeMsgpack decodes the output of EncodeMsgpack.
func (c *Command) DecodeMsgpack(d *msgpack.Decoder) error {
	r := reader{d: d}
	c.read(&r)
	return r.err
}
