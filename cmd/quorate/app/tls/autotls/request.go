package autotls

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"github.com/mholt/acmez/v3/acme"
)

// post sends a signed request (RFC 8555, section 6.2) and returns the response body. A nil payload
// makes it a POST-as-GET. It is for the requests that the ACME client cannot express, or that it
// combines with others whose failure must not affect the result.
func (t *task) post(ctx context.Context, account acme.Account, url string, payload any) (body []byte, err error) {
	const maxAttempts = 5 // a CA can reject any nonce
	directory, err := t.directory(ctx)
	if err != nil {
		return nil, err
	}
	for range maxAttempts {
		var header http.Header
		if header, _, err = t.send(ctx, http.MethodHead, directory.NewNonce, nil); err != nil {
			return nil, err
		}
		if body, err = signRequest(account, header.Get("Replay-Nonce"), url, payload); err != nil {
			return nil, err
		}
		if _, body, err = t.send(ctx, http.MethodPost, url, body); problemType(err) != acme.ProblemTypeBadNonce {
			break
		}
	}
	return body, err
}

func (t *task) send(ctx context.Context, method, url string, body []byte) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Header.Set("User-Agent", t.cfg.UserAgent)
	if body != nil {
		request.Header.Set("Content-Type", "application/jose+json")
	}
	response, err := t.client.HTTPClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err == nil && response.StatusCode >= 300 {
		return nil, nil, parseProblem(response.StatusCode, body)
	}
	return response.Header, body, err
}

// signRequest returns a JSON Web Signature with the algorithm ES256 (RFC 7518, section 3.4).
func signRequest(account acme.Account, nonce, url string, payload any) (jws []byte, err error) {
	key, ok := account.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || key.Params().BitSize != 256 {
		return nil, errors.New("the account key is not an ECDSA P-256 key")
	}
	var content []byte
	if payload != nil {
		if content, err = json.Marshal(payload); err != nil {
			return nil, err
		}
	}
	encode := base64.RawURLEncoding.EncodeToString
	header, _ := json.Marshal(map[string]string{"alg": "ES256", "kid": account.Location, "nonce": nonce, "url": url})
	digest := sha256.Sum256([]byte(encode(header) + "." + encode(content)))
	r, s, err := ecdsa.Sign(rand.Reader, key, digest[:])
	if err != nil {
		return nil, err
	}
	signature := append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
	return json.Marshal(map[string]string{"protected": encode(header), "payload": encode(content), "signature": encode(signature)})
}
