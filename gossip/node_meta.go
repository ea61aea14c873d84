package gossip

import (
	"errors"
	"fmt"
)

// maxRecord is the longest record that memberlist sends. It panics at a longer one.
const maxRecord = 512

// record is what a replica tells about itself. Its bytes are:
//
//	version 1 | flags (bit 0: ready) | name | cluster id | cluster address | program version
//
// Each text has its length in one byte before it. What follows is ignored, so a later version of
// the program can add to it.
type record struct {
	name, clusterID, clusterAddress, version string
	ready                                    bool
}

const (
	recordVersion = 1
	flagReady     = 1
)

var errRecord = errors.New("gossip: not a version 1 record")

func (r record) encode() ([]byte, error) {
	flags := byte(0)
	if r.ready {
		flags |= flagReady
	}
	b := []byte{recordVersion, flags}
	for _, field := range []struct{ what, text string }{
		{"name", r.name},
		{"cluster id", r.clusterID},
		{"cluster address", r.clusterAddress},
		{"version", r.version},
	} {
		if len(field.text) > 255 {
			return nil, fmt.Errorf("gossip: %s has %d bytes: the maximum is 255", field.what, len(field.text))
		}
		b = append(b, byte(len(field.text)))
		b = append(b, field.text...)
	}
	if len(b) > maxRecord {
		return nil, fmt.Errorf("gossip: name, cluster id, cluster address and version total %d bytes: the maximum is %d", len(b), maxRecord)
	}
	return b, nil
}

func decode(b []byte) (record, error) {
	if len(b) < 2 || b[0] != recordVersion {
		return record{}, errRecord
	}
	r := record{ready: b[1]&flagReady != 0}
	b = b[2:]
	for _, text := range []*string{&r.name, &r.clusterID, &r.clusterAddress, &r.version} {
		if len(b) == 0 || len(b) < 1+int(b[0]) {
			return record{}, errRecord
		}
		end := 1 + int(b[0])
		*text, b = string(b[1:end]), b[end:]
	}
	return r, nil
}
