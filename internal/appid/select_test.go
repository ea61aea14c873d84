package appid

import "testing"

func TestReceiversPreferTheClosestAlias(t *testing.T) {
	all := []Deployment{
		{Worker: "a", Aliases: []string{"*.example"}},
		{Worker: "b", Aliases: []string{"*.blog.example"}},
		{Worker: "c", Aliases: []string{"VIP.blog.example"}},
		{Worker: "d", Aliases: []string{"*"}},
	}
	for selector, want := range map[string]string{"/": "abcd", "vip.blog.example/": "cd", "x.blog.example/": "bd", "*.blog.example/": "bd", "x.example/": "ad", "x.test/": "d"} {
		got := ""
		for _, d := range Parse(selector).Receivers(all) {
			got += string(d.Worker)
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", selector, got, want)
		}
	}
}
