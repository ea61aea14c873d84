package proxy

import "testing"

// A browser also sends other applications' session cookies, in one header or several. The request
// still reaches the session's worker.
func TestSeveralSessionCookies(t *testing.T) {
	r := runH2(t, nil)
	for _, name := range []string{"w1", "w2", "w3"} {
		r.register(name, startWorker(t, respondWithName(name)))
	}
	r.setLoad("w1", -1)
	p := dialH2(t, r.addr, nil)
	for i, cookies := range [][]string{
		{"cookie: JSESSIONID=1; JSESSIONID=2.w3"},
		{"cookie: JSESSIONID=1", "cookie: a=b", "cookie: JSESSIONID=2.w3"},
		{"cookie: JSESSIONID=1.gone", `cookie: JSESSIONID="2.w3"`},
		{"cookie: JSESSIONID=5.w1; JSESSIONID=2.w3"}, // w1 is down
	} {
		r.get("/", cookies...).want(t, 200, "w3")
		id := uint32(2*i + 1)
		p.Request(id, true, "GET", "/", cookies...)
		if a := p.WaitResponse(id); a.Body != "w3" {
			t.Errorf("%q over HTTP/2: %+v", cookies, a)
		}
	}
}
