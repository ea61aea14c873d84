package localconfig

import (
	"reflect"
	"strings"
	"testing"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/test/configkeys"
)

// Every upstream key, including one added later, must reach the proxy on a reload.
func TestEveryUpstreamKeyIsReloadable(t *testing.T) {
	running := &config.Config{}
	before, _ := ProxyUpstream(running)
	configkeys.Visit(reflect.ValueOf(&config.Upstream{}).Elem(), "upstream", func(key string, tag reflect.StructTag, _ reflect.Value) {
		if tag.Get("reload") == "" {
			t.Errorf("%s has no reload tag", key)
		}
		// remove_after belongs to raftnode, and the key and chain are read only together with cert_file.
		if key == "upstream.health.remove_after" || strings.HasPrefix(key, "upstream.tls.key_") || key == "upstream.tls.chain_file" {
			return
		}
		conf := &config.Config{}
		configkeys.Visit(reflect.ValueOf(&conf.Upstream).Elem(), "upstream", func(path string, tag reflect.StructTag, v reflect.Value) {
			if path == key {
				configkeys.ChangeValue(t, v, tag)
				if key == "upstream.tls.min_version" {
					v.SetString("1.3")
				}
			}
		})
		after, err := ProxyUpstream(MergeReloadable(running, conf)) // fails if it reads a file, which does not exist
		if err == nil && reflect.DeepEqual(before, after) {
			t.Errorf("a reload ignores %s", key)
		}
	})
}
