package allowdir

import (
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/sys/unix"
)

// A directory is an open directory through which no file outside it can be opened. It follows no
// symbolic links. Unlike os.Root, it needs no permission to list the directories on the way.
type directory struct{ *os.File }

const searchFlags = unix.O_PATH | unix.O_DIRECTORY

// openDirectory opens the directory at a local path below base.
func openDirectory(base, rest string) (*directory, error) {
	parent, err := openAt(unix.AT_FDCWD, base, searchFlags)
	if err != nil {
		return nil, err
	}
	defer unix.Close(parent)
	// The final "." fails if the directory cannot be searched.
	f, err := openBelow(parent, rest+"/.", searchFlags)
	if err != nil {
		return nil, err
	}
	return &directory{f}, nil
}

func (d *directory) stat() (fs.FileInfo, error) { return d.Stat() }

// openFile opens the file at a local path for reading.
func (d *directory) openFile(name string) (*os.File, error) {
	return openBelow(int(d.Fd()), name, openFlags)
}

// openBelow opens a path without ".." one segment at a time, and fails at a symbolic link.
func openBelow(dir int, name string, flags int) (*os.File, error) {
	fd, err := openSegments(dir, name, flags)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path.Base(name)), nil
}

func openSegments(dir int, name string, flags int) (int, error) {
	segment, rest, more := strings.Cut(name, "/")
	if !more {
		return openAt(dir, segment, flags|unix.O_NOFOLLOW)
	}
	if segment == "" && dir == unix.AT_FDCWD { // the start of an absolute path
		segment = "/"
	}
	next, err := openAt(dir, segment, searchFlags|unix.O_NOFOLLOW)
	if err != nil {
		return -1, err
	}
	defer unix.Close(next)
	return openSegments(next, rest, flags)
}

func openAt(dir int, name string, flags int) (int, error) {
	for {
		if fd, err := unix.Openat(dir, name, flags|unix.O_CLOEXEC, 0); err != unix.EINTR {
			return fd, err
		}
	}
}

const canOpenWithoutLinks = true

var openat2 = unix.Openat2 // tests replace it

// openWithoutLinks opens an absolute path for reading. It fails if any segment is a symbolic link.
func openWithoutLinks(name string) (*os.File, error) {
	fd, err := openat2(unix.AT_FDCWD, name, &unix.OpenHow{Flags: openFlags | unix.O_CLOEXEC, Resolve: unix.RESOLVE_NO_SYMLINKS})
	if err == unix.ENOSYS { // before Linux 5.6, and with systemd's RestrictSUIDSGID
		fd, err = openSegments(unix.AT_FDCWD, path.Clean(name), openFlags)
	}
	if err != nil {
		return nil, err
	}
	// O_NONBLOCK has done its job. If it stayed set, NewFile would try to add the file to Go's poller,
	// which is expensive and fails for a regular file.
	_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETFL, 0)
	return os.NewFile(uintptr(fd), name), nil
}
