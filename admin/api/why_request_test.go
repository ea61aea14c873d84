package api

import "testing"

// SplitURL accepts the URLs that curl accepts, and a bare path.
func TestSplitURL(t *testing.T) {
	for text, want := range map[string][3]string{
		"http://localhost/shop/a":        {"http", "localhost", "/shop/a"},
		"https://shop.example:8443":      {"https", "shop.example:8443", "/"},
		"127.0.0.1:18080/shop/":          {"", "127.0.0.1:18080", "/shop/"},
		"localhost/shop/":                {"", "localhost", "/shop/"},
		"localhost?to=http://a/b":        {"", "localhost", "/?to=http://a/b"},
		"[::1]:80/a%2fb#top":             {"", "[::1]:80", "/a%2fb"},
		"/shop/":                         {"", "", "/shop/"},
		"/shop/?back=http://localhost/a": {"", "", "/shop/?back=http://localhost/a"},
		"localhost//a":                   {"", "localhost", "//a"},
	} {
		if scheme, host, path, ok := SplitURL(text); !ok || [3]string{scheme, host, path} != want {
			t.Errorf("%s: %q, %q, %q, %v", text, scheme, host, path, ok)
		}
	}
	for _, text := range []string{"", "?a", "http://", "http:///shop", "#top", "local host/a", "[::1/a"} {
		if _, host, path, ok := SplitURL(text); ok {
			t.Errorf("%q is host %q and path %q", text, host, path)
		}
	}
}
