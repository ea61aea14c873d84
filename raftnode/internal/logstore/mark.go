package logstore

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// mark is the content of the file log.mark beside log.db: what is known of the log without opening it.
// Only the mark can show that the end of the log is missing, because a damaged page hides it or because
// somebody has restored an older copy.
//
// It is written after each append, but not synced. A power cut may therefore leave an older mark. That
// one is still true, because the mark is synced before entries at the end of the log are removed.
type mark struct {
	last position // the log has this entry, and maybe more
	size uint64   // of log.db when it was closed in order; 0: it is open, or was not closed in order
	sum  uint32   // CRC32C of the whole file at that time
}

const (
	markMagic = "qlm1"
	markSize  = 36
)

// suspect stands in place of a size after damage was found: the next start checks every entry.
const suspect = 1

// markFile is nil within a store that keeps no mark.
type markFile struct{ f *os.File }

// openMark opens the file or makes it. If the content is not valid, the mark is zero and says nothing.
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

func (m markFile) sync(k mark) error {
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

// sumFile returns the size and the checksum of a whole file.
func sumFile(path string) (uint64, uint32, error) {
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
