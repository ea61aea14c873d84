package cmdutil

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	account "os/user"
	"path/filepath"
	"strconv"

	"github.com/quorate/quorate/cmd/quorate/app/cli/client"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/textfmt"
)

// serviceUser is the account that the packages create and that the systemd unit runs quorate as.
const serviceUser = "quorate"

// configReader returns the user who must be able to read the files that a configuration refers to:
// the service user if that account exists, and otherwise the given current user.
func configReader(me string) string {
	if _, err := account.Lookup(serviceUser); err == nil {
		return serviceUser
	}
	return me
}

// addPermissionAdvice adds advice to each permission error in a config.Errors. The advice names the
// user who needs access and a command that grants it.
func addPermissionAdvice(err error, reader, me string) {
	all, ok := errors.AsType[config.Errors](err)
	if !ok {
		return
	}
	for i := range all.List {
		if x := &all.List[i]; x.Advice == "" && x.Value != "" && x.IsDenied {
			x.Advice = permissionAdvice(x.Value, reader, me)
		}
	}
}

func permissionAdvice(file, reader, me string) string {
	who := "User " + reader
	if me != reader {
		who = fmt.Sprintf("This command runs as %s, so try it with sudo. User %s", me, reader)
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrPermission) {
		owner := reader + ":"                                                            // a trailing colon makes chown also set the user's login group
		if _, err := account.Lookup(reader); err != nil && reader == client.UserName() { // the uid has no account name
			owner = strconv.Itoa(os.Getuid())
		}
		return fmt.Sprintf("%s must be able to read it: %s", who, textfmt.Command("chown").Operands(owner, file))
	}
	dir := filepath.Dir(file)
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(dir); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return fmt.Sprintf("%s must be able to access the directory: %s", who, textfmt.Command("chmod").Operands("a+x", dir))
}

// WithMkdirHint adds a hint to err if file could not be written because its directory does not
// exist.
func WithMkdirHint(err error, file string) error {
	dir := filepath.Dir(file)
	if _, missing := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || !errors.Is(missing, fs.ErrNotExist) {
		return err
	}
	return textfmt.WithHint(err, fmt.Sprintf("Create the directory first: `%s`", textfmt.MkdirCommand(dir)))
}
