package configcmd

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/config"
)

// Applying the output of `config print --cluster` changes nothing.
func TestPrintedSharedSettingsRoundTrip(t *testing.T) {
	c, err := config.LoadShared("a", []byte(`shared:
  voters: 5
  no_context_status: 410
  limits: {workers: 7}
  affinity: {delimiter: ":", cookie: SID, sticky: false}
  max_attempts: 2
  rules: [{path_prefix: /a, action: redirect, to: "/b?c=d"}, {hosts: [x.example, "*"], error_pages: {503: "a\nb: \"c\""}}]
  workers: [{name: api-1, url: "http://10.0.0.5:9000", hosts: [x.example]}]
`))
	if err != nil {
		t.Fatal(err)
	}
	all := api.SharedKeys{Index: 9}
	for _, k := range c.Shared.Keys() {
		all.Keys = append(all.Keys, api.SharedKey{Key: k.Name, Value: k.Value, Default: k.Default, List: k.List, Secrets: k.Name == "shared.rules"})
	}
	var text bytes.Buffer
	printShared(&text, &all)
	again, err := config.LoadShared("b", text.Bytes())
	if err != nil || !reflect.DeepEqual(again.Shared, c.Shared) {
		t.Errorf("%v\n%s", err, &text)
	}
	for _, want := range []string{"at index 9.", "\n  limits:\n    workers: 7\n", "\n  # Secrets are masked with *.\n  rules:\n    - {"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing:\n%s", want, &text)
		}
	}
	text.Reset()
	if printShared(&text, &api.SharedKeys{}); !strings.HasSuffix(text.String(), "\nshared: {}\n") {
		t.Errorf("%s", &text)
	}
}
