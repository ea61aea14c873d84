package server

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/config"
)

// Every upstream key, including one added later, must reach the proxy on a reload.
func TestEveryUpstreamKeyIsReloadable(t *testing.T) {
	running := &config.Config{}
	before, _ := proxyUpstream(running)
	visitKeys(reflect.ValueOf(&config.Upstream{}).Elem(), "upstream", func(key string, tag reflect.StructTag, _ reflect.Value) {
		if tag.Get("reload") == "" {
			t.Errorf("%s has no reload tag", key)
		}
		// remove_after belongs to raftnode, and key_file is read only together with cert_file.
		if key == "upstream.health.remove_after" || key == "upstream.tls.key_file" {
			return
		}
		conf := &config.Config{}
		visitKeys(reflect.ValueOf(&conf.Upstream).Elem(), "upstream", func(path string, tag reflect.StructTag, v reflect.Value) {
			if path == key {
				changeValue(t, v, tag)
				if key == "upstream.tls.min_version" {
					v.SetString("1.3")
				}
			}
		})
		after, err := proxyUpstream(mergeReloadable(running, conf)) // fails if it reads a file, which does not exist
		if err == nil && reflect.DeepEqual(before, after) {
			t.Errorf("a reload ignores %s", key)
		}
	})
}
