package ruletext

import "testing"

func TestCaptureCannotChooseTheHostOfALink(t *testing.T) {
	const refused = "refused"
	v := Values{Scheme: "https", Host: "shop.example", Source: sameValue("//other.example/")}
	for template, want := range map[string]string{
		"/$1":                        "/other.example/",
		"$request_uri":               "/other.example/",
		"5; url=/$1":                 "5; url=/other.example/",
		"5;URL='/$1'":                "5;URL='/other.example/'",
		"5; url=$request_uri":        "5; url=/other.example/",
		"/new/$1":                    "/new///other.example/",
		"login?next=$1":              "login?next=//other.example/",
		"$scheme://$host/$1":         "https://shop.example///other.example/",
		"https://a.example/$1$query": "https://a.example///other.example///other.example/",
		"https://$host$request_uri":  "https://shop.example//other.example/",
		"//cdn.example/$1":           "//cdn.example///other.example/",
		"//cdn.example/":             "//cdn.example/",
		"$1":                         refused,
		"$query":                     refused,
		"5; url=$1":                  refused,
		"//$1":                       refused,
		"h$1":                        refused,
		"https://$1/":                refused,
		"https://$1.example.org/":    refused,
		"https://example.org$1":      refused,
		"0; url=https://$host$1":     refused,
	} {
		text, err := onePathGroup(t).ParseText(template)
		if err != nil {
			t.Fatal(err)
		}
		got := refused
		if text.CheckLink() == nil {
			got = string(text.AppendLink(nil, &v))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", template, got, want)
		}
	}
}
