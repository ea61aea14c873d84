package cli

import (
	"fmt"
	"time"

	"github.com/oklog/ulid/v2"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// rejectRequestID returns a usage error if arg is a request ID, as shown on error pages, instead of
// a URL. The hint explains how to find the request in the access log, which is the only record of
// it.
func rejectRequestID(arg string) error {
	id, err := ulid.ParseStrict(arg)
	if err != nil {
		return nil
	}
	at := ulid.Time(id.Time())
	return usageError{textfmt.WithHint(
		fmt.Errorf("%s is the ID of a request made at %s, not a URL", arg, textfmt.Time(at, time.UTC)),
		fmt.Sprintf("To see where the request was routed, search the access log (access_log.output) for this ID.\nUnder systemd: journalctl -u quorate | grep %s\n"+
			"httpd log formats such as combined omit the ID, so search for the time instead: %s", arg, at.Local().Format("02/Jan/2006:15:04:05")))}
}
