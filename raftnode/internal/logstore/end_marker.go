package logstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// A mark is the content of log.mark, which describes log.db independently of bbolt. It is the only
// way to detect that the end of the log has been lost, whether to a corrupt page or because an
// older log.db was restored.
//
// Invariant: the log or a snapshot reaches the entry in the mark.
//
// The mark is written after each append, without fsync. A power failure can leave an older mark,
// which still satisfies the invariant as long as the log only grows. Before the end of the log is
// truncated, the mark is therefore reset and synced.
type mark struct {
	last position // the log extends at least to this entry
	size uint64   // size of log.db after a clean close; 0 while it is open and after a crash
	sum  uint32   // CRC32C of log.db at that clean close
}

const (
	markMagic = "qlm1"
	markSize  = 36
)

// suspectSize is a sentinel stored in mark.size after corruption was detected. It makes the next
// start verify every entry.
const suspectSize = 1

// A markFile is an open log.mark. Its zero value ignores writes.
type markFile struct{ f *os.File }

// openMark opens or creates the mark file. Invalid content yields the zero mark, which asserts
// nothing.
func openMark(path string) (markFile, mark, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return markFile{}, mark{}, err
	}
	b := make([]byte, markSize)
	n, err := f.ReadAt(b, 0)
	if err != nil && err != io.EOF {
		_ = f.Close()
		return markFile{}, mark{}, err
	}
	return markFile{f}, parseMark(b[:n]), nil
}

// parseMark returns the zero mark if b is not valid.
func parseMark(b []byte) mark {
	end := markSize - 4
	if len(b) < markSize || string(b[:4]) != markMagic || crc32.Checksum(b[:end], castagnoli) != binary.BigEndian.Uint32(b[end:]) {
		return mark{}
	}
	return mark{
		last: position{binary.BigEndian.Uint64(b[4:]), binary.BigEndian.Uint64(b[12:])},
		size: binary.BigEndian.Uint64(b[20:]),
		sum:  binary.BigEndian.Uint32(b[28:]),
	}
}

func (m markFile) write(k mark) error {
	if m.f == nil {
		return nil
	}
	b := append(make([]byte, 0, markSize), markMagic...)
	b = binary.BigEndian.AppendUint64(b, k.last.index)
	b = binary.BigEndian.AppendUint64(b, k.last.term)
	b = binary.BigEndian.AppendUint64(b, k.size)
	b = binary.BigEndian.AppendUint32(b, k.sum)
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
	_, err := m.f.WriteAt(b, 0)
	return err
}

func (m markFile) writeAndSync(k mark) error {
	if m.f == nil {
		return nil
	}
	err := m.write(k)
	if err == nil {
		err = m.f.Sync()
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", m.f.Name(), err)
	}
	return nil
}

// checksumFile returns the size and the CRC32C of a file.
func checksumFile(path string) (uint64, uint32, error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	var size uint64
	var sum uint32
	b := make([]byte, 1<<20)
	for {
		n, err := f.Read(b)
		size, sum = size+uint64(n), crc32.Update(sum, castagnoli, b[:n])
		if err == io.EOF {
			return size, sum, nil
		}
		if err != nil {
			return 0, 0, err
		}
	}
}
