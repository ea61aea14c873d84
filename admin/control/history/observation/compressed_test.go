package observation

import (
	"archive/tar"
	"bytes"
	"testing"
	"time"
)

func TestFileThatIsCompressedAfterListingIsRead(t *testing.T) {
	dir := t.TempDir()
	s := newTestStore(t, dir, "lb1", Retention{})
	play(t, s, 0, 3700, script{10: {lost("w1")}})
	r := NewReader(dir)
	tidy(t, s, 4000)
	checkAt(t, r, map[int]string{50: w1Lost})

	var exported bytes.Buffer
	err := r.Export(tar.NewWriter(&exported), time.Time{}, nil)
	files := bytes.Count(exported.Bytes(), []byte(DirName+"/"))
	if err != nil || files != 2 {
		t.Errorf("%d of 2 files were exported; error %v", files, err)
	}
}
