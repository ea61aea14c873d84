package oserr

import (
	"syscall"

	"golang.org/x/sys/windows"
)

// posixEquivalents maps Windows errors to POSIX errors. A socket operation returns a Winsock error
// (WSAE...) or a Win32 error (ERROR_...), depending on whether it completes asynchronously.
var posixEquivalents = map[syscall.Errno]syscall.Errno{
	windows.WSAECONNREFUSED:           syscall.ECONNREFUSED,
	windows.ERROR_CONNECTION_REFUSED:  syscall.ECONNREFUSED,
	windows.WSAECONNRESET:             syscall.ECONNRESET,
	windows.ERROR_NETNAME_DELETED:     syscall.ECONNRESET,
	windows.WSAECONNABORTED:           syscall.EPIPE, // data was sent after the peer had closed
	windows.ERROR_CONNECTION_ABORTED:  syscall.EPIPE,
	windows.WSAESHUTDOWN:              syscall.EPIPE,
	windows.ERROR_BROKEN_PIPE:         syscall.EPIPE,
	windows.ERROR_NO_DATA:             syscall.EPIPE, // the reader has closed the pipe
	windows.WSAETIMEDOUT:              syscall.ETIMEDOUT,
	windows.ERROR_SEM_TIMEOUT:         syscall.ETIMEDOUT,
	windows.WSAEHOSTUNREACH:           syscall.EHOSTUNREACH,
	windows.ERROR_HOST_UNREACHABLE:    syscall.EHOSTUNREACH,
	windows.WSAENETUNREACH:            syscall.ENETUNREACH,
	windows.ERROR_NETWORK_UNREACHABLE: syscall.ENETUNREACH,
	windows.WSAEHOSTDOWN:              syscall.EHOSTDOWN,
	windows.WSAEADDRINUSE:             syscall.EADDRINUSE,
	windows.WSAEADDRNOTAVAIL:          syscall.EADDRNOTAVAIL,
	windows.WSAENOBUFS:                syscall.ENOBUFS,
	windows.WSAEMFILE:                 syscall.EMFILE,
	windows.WSAEACCES:                 syscall.EACCES,
	windows.WSAEINVAL:                 syscall.EINVAL,
	windows.WSAENOTSOCK:               syscall.ENOTSOCK,

	windows.ERROR_ACCESS_DENIED:        syscall.EACCES,
	windows.ERROR_TOO_MANY_OPEN_FILES:  syscall.EMFILE,
	windows.ERROR_NOT_ENOUGH_MEMORY:    syscall.ENOMEM,
	windows.ERROR_NO_SYSTEM_RESOURCES:  syscall.ENOMEM,
	windows.ERROR_DISK_FULL:            syscall.ENOSPC,
	windows.ERROR_HANDLE_DISK_FULL:     syscall.ENOSPC,
	windows.ERROR_DISK_QUOTA_EXCEEDED:  syscall.EDQUOT,
	windows.ERROR_FILE_TOO_LARGE:       syscall.EFBIG,
	windows.ERROR_WRITE_PROTECT:        syscall.EROFS,
	windows.ERROR_IO_DEVICE:            syscall.EIO,
	windows.ERROR_CRC:                  syscall.EIO,
	windows.ERROR_READ_FAULT:           syscall.EIO,
	windows.ERROR_WRITE_FAULT:          syscall.EIO,
	windows.ERROR_FILE_CORRUPT:         syscall.EIO,
	windows.ERROR_DISK_CORRUPT:         syscall.EIO,
	windows.ERROR_NOT_READY:            syscall.ENODEV,
	windows.ERROR_DEV_NOT_EXIST:        syscall.ENODEV,
	windows.ERROR_DEVICE_NOT_CONNECTED: syscall.ENODEV,
}
