//go:build !linux

package wire

type pipe struct{}

func openPipe() *pipe { return nil }

func (*pipe) close() {}

func (*pipe) move(to, from *Conn, n int64) (int64, error) { return 0, nil }
