package admin

import (
	"strings"

	"github.com/quorate/quorate/internal/base/appid"
)

// splitSelector moves the host of a selector such as "shop.example/" from a request's context to its alias.
func splitSelector(context, alias *string) error {
	id := appid.Parse(*context)
	if id.Host == "" {
		return nil
	}
	if *alias != "" && !strings.EqualFold(*alias, id.Host) {
		return invalidField("alias", "alias is %q, but context has the host %q: specify only one", *alias, id.Host)
	}
	*context, *alias = string(id.Path), id.Host
	return nil
}
