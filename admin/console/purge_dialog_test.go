package console

import "testing"

func TestPurgeDialogSendsItsFormToTheAPI(t *testing.T) {
	base := startConsole(t, nil).URL
	assertPageContains(t, base+"/rules", `data-act="purge"`)
	assertPageContains(t, base+"/act?do=purge",
		">Purge the cache</h1>", `data-send="POST /api/v1/cache/purge"`, `name="url_prefix"`, `class="purged"`, "<code>quorate cache purge<")
}
