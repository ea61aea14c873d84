package grpcwire

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
)

// WholeServer is the service name that selects the health of the server as a whole.
const WholeServer = "*"

// HealthMethod is the path of the standard health check.
const HealthMethod = "/grpc.health.v1.Health/Check"

// CheckHealth calls grpc.health.v1.Health/Check at a URL without a path, and returns nil if the service is
// SERVING. The header can be nil.
func CheckHealth(ctx context.Context, via http.RoundTripper, server, service string, header http.Header) error {
	body := make([]byte, prefixLen)
	if service != WholeServer {
		body = append(binary.AppendUvarint(append(body, 1<<3|2), uint64(len(service))), service...) // field 1, a string
		binary.BigEndian.PutUint32(body[1:], uint32(len(body)-prefixLen))
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, server+HealthMethod, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if header != nil {
		req.Header = header.Clone()
	}
	req.Header.Set("Content-Type", MediaType)
	req.Header.Set("Te", "trailers")
	resp, err := via.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, 4096))
	switch code := ParseCode(cmp.Or(resp.Trailer.Get("Grpc-Status"), resp.Header.Get("Grpc-Status"))); {
	case err != nil:
		return err
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("status %d", resp.StatusCode)
	case code != 0:
		return fmt.Errorf("grpc-status %s for the service %s", code, service)
	case len(body) < prefixLen || !bytes.HasPrefix(body[prefixLen:], []byte{1 << 3, 1}): // field 1 has the value SERVING
		return fmt.Errorf("%s is not SERVING", service)
	}
	return nil
}
