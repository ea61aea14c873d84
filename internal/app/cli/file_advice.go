package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	account "os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/textfmt"
)

// serviceUser runs quorate as a service: the packages make it, and the systemd unit names it.
const serviceUser = "quorate"

// readerOf is the user who must be able to read the files of a configuration: that of the service
// if there is one, else me, who runs this command.
func readerOf(me string) string {
	if _, err := account.Lookup(serviceUser); err == nil {
		return serviceUser
	}
	return me
}

// adviseReaders adds to each file of a configuration that this command cannot read who must be able
// to read it, and how.
func adviseReaders(err error, reader, me string) {
	all, ok := errors.AsType[config.Errors](err)
	if !ok {
		return
	}
	for i := range all.List {
		if x := &all.List[i]; x.Advice == "" && x.Value != "" && x.Rule == syscall.EACCES.Error() {
			x.Advice = readerAdvice(x.Value, reader, me)
		}
	}
}

func readerAdvice(file, reader, me string) string {
	who := "User " + reader
	if me != reader {
		who = fmt.Sprintf("This command runs as %s. User %s", me, reader)
	}
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrPermission) {
		owner := reader + ":"                                                     // and the group of that user
		if _, err := account.Lookup(reader); err != nil && reader == userName() { // a user without a name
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

// folderFirst says what to do if a file cannot be written because its folder is missing.
func folderFirst(err error, file string) error {
	dir := filepath.Dir(file)
	if _, missing := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || !errors.Is(missing, fs.ErrNotExist) {
		return err
	}
	return textfmt.WithHint(err, fmt.Sprintf("Create the directory first: `%s`", textfmt.Command("mkdir", "-p").Operands(dir)))
}
