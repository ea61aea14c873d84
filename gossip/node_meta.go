package gossip

import (
	"errors"
	"fmt"
)

// maxMetaSize is memberlist's size limit for node metadata, in bytes. Larger metadata makes
// memberlist panic.
const maxMetaSize = 512

// nodeMeta is the metadata that a replica gossips about itself. Its encoding is:
//
//	version 1 | flags (bit 0: ready) | name | cluster ID | cluster address | binary version
//
// Each string is prefixed with a one-byte length. Trailing bytes are ignored, so that later
// versions can add fields.
type nodeMeta struct {
	name, clusterID, clusterAddress, version string
	ready                                    bool
}

const (
	recordVersion = 1
	flagReady     = 1
)

var errRecord = errors.New("gossip: not a version 1 record")

func (r nodeMeta) encode() ([]byte, error) {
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
	if len(b) > maxMetaSize {
		return nil, fmt.Errorf("gossip: name, cluster id, cluster address and version total %d bytes: the maximum is %d", len(b), maxMetaSize)
	}
	return b, nil
}

func decodeNodeMeta(b []byte) (nodeMeta, error) {
	if len(b) < 2 || b[0] != recordVersion {
		return nodeMeta{}, errRecord
	}
	r := nodeMeta{ready: b[1]&flagReady != 0}
	b = b[2:]
	for _, text := range []*string{&r.name, &r.clusterID, &r.clusterAddress, &r.version} {
		if len(b) == 0 || len(b) < 1+int(b[0]) {
			return nodeMeta{}, errRecord
		}
		end := 1 + int(b[0])
		*text, b = string(b[1:end]), b[end:]
	}
	return r, nil
}
