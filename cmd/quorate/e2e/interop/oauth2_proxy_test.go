//go:build check || soak

package interop

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/test/e2ekit"
	"github.com/quorate/quorate/test/testenv"
)

const oauth2ProxyModule = "github.com/oauth2-proxy/oauth2-proxy/v7@v7.15.6"

// With the recipe in docs/recipes.md, a user logs in through a real oauth2-proxy,
// and the application sees that user and never a forged one.
func TestCheckOAuth2Proxy(t *testing.T) {
	testenv.SkipIfShort(t)
	dir := t.TempDir()
	install := exec.Command("go", "install", oauth2ProxyModule)
	install.Env, install.Dir = append(os.Environ(), "GOBIN="+dir), dir
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("install oauth2-proxy: %v\n%s", err, out)
	}
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.RequestURI, r.Header["X-Auth-Request-User"], r.Header["X_auth_request_user"], r.Header["X-Auth-Request-Email"])
	}))
	defer app.Close()
	c, secure, authority := e2ekit.StartStandalone(t, "traffic.underscores_in_headers=true")
	site, address := "https://"+secure, e2ekit.FreeAddress(t)
	local := []string{"127.0.0.1:4180", address, "http://10.0.0.11:8080", app.URL, "https://shop.example", site,
		"https://sso.example/realms/shop", startOIDCProvider(t), "\\\n", ""}

	args := strings.Fields(recipeBlock(t, singleSignOnRecipe, "sh", local...))
	service := exec.Command(filepath.Join(dir, args[0]), args[1:]...)
	service.Env = append(os.Environ(), "OAUTH2_PROXY_CLIENT_SECRET=secret", "OAUTH2_PROXY_COOKIE_SECRET="+strings.Repeat("0123456789abcdef", 2))
	service.Stdout, service.Stderr = t.Output(), t.Output()
	c.Must(service.Start())
	stop := func() { service.Process.Kill(); service.Wait() }
	defer stop()

	file := filepath.Join(dir, "shared.yaml")
	_, shared, _ := strings.Cut(recipeBlock(t, singleSignOnRecipe, "yaml", local...), "\nshared:")
	c.WriteFile(file, "shared:"+shared)
	if code, out, errs := c.RunCLI(0, "config", "apply", file); code != 0 {
		t.Fatal(out, errs)
	}

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar, Timeout: e2ekit.Timeout, Transport: &http.Transport{TLSClientConfig: authority}}
	defer browser.CloseIdleConnections()
	// get sends forged identity headers with every request, including those that follow redirects.
	get := func(url, accept string, status int, body string) error {
		request, _ := http.NewRequest("GET", url, nil)
		request.Header = http.Header{"Accept": {accept}, "X-Auth-Request-User": {"root"}, "X_Auth_Request_User": {"root"}, "x-auth-request-email": {"root@example.org"}}
		response, err := browser.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if text, _ := io.ReadAll(response.Body); response.StatusCode != status || (body != "" && string(text) != body) {
			return fmt.Errorf("%s: %s %q, want %d %q", url, response.Status, text, status, body)
		}
		return nil
	}
	e2ekit.WaitFor(t, e2ekit.Timeout, "oauth2-proxy is reachable", func() error { return get(site+"/oauth2/auth", "*/*", 401, "") })
	c.Must(get(site+"/cart", "application/json", 401, ""))
	c.Must(get(site+"/public", "text/html", 200, "/public[] [] []"))
	c.Must(get(site+"/cart?a=1&b=%2F", "text/html", 200, "/cart?a=1&b=%2F[alice] [] [alice@example.org]"))
	c.Must(get(site+"/cart", "application/json", 200, "/cart[alice] [] [alice@example.org]"))
	c.Must(get(site+"/oauth2/sign_out?rd=/public", "text/html", 200, "/public[] [] []"))
	c.Must(get(site+"/cart", "application/json", 401, ""))

	c.Must(get(site+"/cart", "text/html", 200, ""))
	stop()
	c.Must(get(site+"/cart", "text/html", 503, ""))
}

// startOIDCProvider starts an OpenID Connect provider that logs everyone in as alice, and returns its URL.
func startOIDCProvider(t *testing.T) string {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	type object = map[string]any
	encode := base64.RawURLEncoding.EncodeToString
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issuer, out := "http://"+r.Host, json.NewEncoder(w)
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/.well-known/openid-configuration":
			out.Encode(object{"issuer": issuer, "authorization_endpoint": issuer + "/authorize", "token_endpoint": issuer + "/token",
				"jwks_uri": issuer + "/keys", "id_token_signing_alg_values_supported": []string{"RS256"}})
		case "/keys":
			out.Encode(object{"keys": []object{{"kty": "RSA", "n": encode(key.N.Bytes()), "e": "AQAB"}}})
		case "/authorize": // the code carries the nonce to the token endpoint
			query := url.Values{"code": {"code" + r.FormValue("nonce")}, "state": {r.FormValue("state")}}
			http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+query.Encode(), http.StatusFound)
		case "/token":
			claims, _ := json.Marshal(object{"iss": issuer, "aud": "shop", "sub": "alice", "email": "alice@example.org",
				"exp": time.Now().Add(time.Hour).Unix(), "nonce": strings.TrimPrefix(r.FormValue("code"), "code")})
			token := encode([]byte(`{"alg":"RS256"}`)) + "." + encode(claims)
			sum := sha256.Sum256([]byte(token))
			signature, _ := rsa.SignPKCS1v15(nil, key, crypto.SHA256, sum[:])
			out.Encode(object{"access_token": "a", "token_type": "Bearer", "expires_in": 3600, "id_token": token + "." + encode(signature)})
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(provider.Close)
	return provider.URL
}
