package server

import (
	"crypto/tls"
	"io/fs"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
)

// After chown or chmod, a file has the same size and modification time as before.
func TestUnreadableFileIsRetried(t *testing.T) {
	w := watchedFiles{files: []string{newCertFixture(t).writeCert("a", "a.example").KeyFile}}
	denied := &fs.PathError{Op: "open", Path: w.files[0], Err: fs.ErrPermission}
	for i, step := range []struct{ result, reported error }{{denied, denied}, {denied, nil}, {nil, nil}} {
		changed, err := w.reload(false, func() (bool, error) { return step.result == nil, step.result })
		if changed != (step.result == nil) || err != step.reported || w.failure != step.result {
			t.Errorf("step %d: changed %t, error %v, failure %v", i, changed, err, w.failure)
		}
	}
	w.reload(false, func() (bool, error) { t.Error("an unchanged file was loaded again"); return false, nil })
}

func TestReloadFailureLastsUntilCorrected(t *testing.T) {
	s := newCertFixture(t)
	k := s.writeCert("a", "a.example")
	sharing := k
	sharing.ChainFile = k.CertFile
	s.serve(tlsFiles{pairs: []config.Certificate{k, sharing}}, &tls.Config{})
	s.replaceFile(k.CertFile, "")
	for range 2 {
		s.reload(false)
		if list := s.reloadFailures(); len(list) != 1 || !strings.HasPrefix(list[0].failure.Error(), k.CertFile) || list[0].failingSince.IsZero() {
			t.Fatalf("failures: %+v", list)
		}
	}
	s.writeCert("a", "a.example")
	s.reload(false)
	if list := s.reloadFailures(); len(list) != 0 {
		t.Errorf("failures after the correction: %+v", list)
	}
}
