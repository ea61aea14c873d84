package logstore

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"io/fs"
	"os"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"
)

// Check checks a log.db, which must not be open elsewhere, for corruption. A thorough check
// verifies every entry. Otherwise only the structure is checked, which suffices because an entry's
// checksum is verified whenever it is read.
//
// Some kinds of corruption make bbolt crash the process, through a panic in another goroutine or a
// memory fault. A caller that must survive runs Check in a subprocess; see Config.Check.
func Check(path string, thorough bool) error {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{
		ReadOnly:        true,
		PreLoadFreelist: true, // reads all pages, as opening for writing does
		FreelistType:    bbolt.FreelistMapType,
		Timeout:         200 * time.Millisecond,
	})
	if err != nil {
		return classifyOpenError(err)
	}
	first, last, err := checkPages(db)
	if e := db.Close(); err == nil {
		err = e
	}
	if err != nil || !thorough || last == 0 {
		return err
	}
	return checkEntries(path, first, last)
}

// classifyOpenError wraps an error from bbolt.Open in ErrInUse or ErrDamaged. File system errors
// are returned unchanged.
func classifyOpenError(err error) error {
	_, system := errors.AsType[*fs.PathError](err)
	switch {
	case errors.Is(err, bbolterrors.ErrTimeout):
		return fmt.Errorf("%w by another process", ErrInUse)
	case system:
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// checkPages verifies the meta pages, the stable store, the sequence of log keys and the location
// of each value. It returns the first and last index of the log.
func checkPages(db *bbolt.DB) (first, last uint64, err error) {
	if err := checkMetas(db.Path(), db.Info().PageSize); err != nil {
		return 0, 0, err
	}
	err = db.View(func(tx *bbolt.Tx) error {
		logs, conf := tx.Bucket([]byte("logs")), tx.Bucket([]byte("conf"))
		if logs == nil || conf == nil {
			if logs == nil && conf == nil {
				return nil // no buckets yet: the process crashed before its first write
			}
			return fmt.Errorf("%w: the file is incomplete", ErrDamaged)
		}
		if err := conf.ForEach(func(k, v []byte) error {
			_, err := verifyValueChecksum(k, v)
			return err
		}); err != nil {
			return err
		}
		return logs.ForEach(func(k, v []byte) error {
			if len(k) != 8 || (last != 0 && binary.BigEndian.Uint64(k) != last+1) {
				return fmt.Errorf("%w: entry %d is followed by %x", ErrDamaged, last, k)
			}
			last = binary.BigEndian.Uint64(k)
			first = cmp.Or(first, last)
			crc32.Checksum(v, castagnoli) // read every byte, to provoke a memory fault if the value extends beyond the file
			return nil
		})
	})
	return first, last, err
}

// checkMetas verifies both meta pages. If one is corrupt, bbolt silently uses the other, which can
// roll back the last transaction.
func checkMetas(path string, pageSize int) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	const header, body = 16, 56 // bytes in bbolt's page header and in the checksummed part of a meta page
	b := make([]byte, header+body+8)
	for page := range 2 {
		if _, err := f.ReadAt(b, int64(page*pageSize)); err != nil {
			return fmt.Errorf("%w: meta page %d: %w", ErrDamaged, page, err)
		}
		sum := fnv.New64a()
		sum.Write(b[header : header+body])
		if sum.Sum64() != binary.NativeEndian.Uint64(b[header+body:]) {
			return fmt.Errorf("%w: meta page %d: checksum mismatch", ErrDamaged, page)
		}
	}
	return nil
}

func checkEntries(path string, first, last uint64) error {
	bolt, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: &bbolt.Options{ReadOnly: true, Timeout: 200 * time.Millisecond}})
	if err != nil {
		return err
	}
	defer bolt.Close()
	for i := first; i <= last; i++ {
		var l raft.Log
		if err := bolt.GetLog(i, &l); err != nil {
			return fmt.Errorf("entry %d: %w: %w", i, ErrDamaged, err)
		}
		if err := verifyAndStripChecksum(&l, i); err != nil {
			return err
		}
	}
	return nil
}
