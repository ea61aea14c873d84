package server

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"unicode"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/base/textfile"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/raftnode"
)

// CheckFiles reads the files with secrets and tokens that a configuration names, as the replica does.
// The error has a line for each that is wrong, with its place in the configuration.
func CheckFiles(c *config.Config) error {
	wrong := map[string]string{}
	check := func(err error) {
		if f, ok := errors.AsType[fileError](err); ok {
			wrong[f.key] = f.reason
		}
	}
	_, err := secretsOf(c)
	check(err)
	_, err = mcmpTokens(c)
	check(err)
	_, err = advertiseKey(c)
	check(err)
	_, err = ajpSecret(c)
	check(err)
	_, err = adminTokens(c)
	check(err)
	return c.Refused(wrong)
}

// fileError says what is wrong in a file that a key names.
type fileError struct{ key, file, reason string }

func (e fileError) Error() string { return e.key + ": " + e.file + ": " + e.reason }

// readFor reads the file that a key names. Without a name there is nothing to read.
func readFor[T any](key, file string, read func(file string) (T, error)) (T, error) {
	var none T
	if file == "" {
		return none, nil
	}
	got, err := read(file)
	if err == nil {
		return got, nil
	}
	reason := err.Error()
	if e, ok := errors.AsType[*textfile.ContentError](err); ok { // fileError has the name of the file
		if reason = e.Err.Error(); e.Line > 0 {
			reason = fmt.Sprintf("line %d: %v", e.Line, e.Err)
		}
	} else if e, ok := errors.AsType[*fs.PathError](err); ok {
		reason = e.Err.Error()
	}
	return none, ConfigError{Err: fileError{key, file, reason}}
}

// secretsOf reads cluster.secret_file; nil without one.
func secretsOf(c *config.Config) ([]raftnode.Secret, error) {
	return readFor("cluster.secret_file", c.Cluster.SecretFile, func(file string) ([]raftnode.Secret, error) {
		secrets, _, err := raftnode.ReadSecretFile(file) // config has warned of its mode
		return secrets, err
	})
}

// mcmpTokens reads mcmp.tokens_file, which has a token in each line.
func mcmpTokens(c *config.Config) ([]string, error) {
	return readFor("mcmp.tokens_file", c.MCMP.TokensFile, func(file string) ([]string, error) {
		text, err := textfile.Text(file)
		if err != nil {
			return nil, err
		}
		var tokens []string
		for _, line := range textfile.Lines(text) {
			tokens = append(tokens, line)
		}
		if len(tokens) == 0 {
			return nil, errors.New("contains no token")
		}
		return tokens, nil
	})
}

// adminTokens reads admin.tokens_file.
func adminTokens(c *config.Config) ([]admin.Token, error) {
	return readFor("admin.tokens_file", c.Admin.TokensFile, admin.ReadTokens)
}

// advertiseKey reads mcmp.advertise.security_key_file; nil without a file.
func advertiseKey(c *config.Config) ([]byte, error) {
	return readFor("mcmp.advertise.security_key_file", c.MCMP.Advertise.SecurityKeyFile, func(file string) ([]byte, error) {
		key, err := textfile.Text(file)
		key = bytes.TrimRight(key, "\r\n") // blanks are part of it, as in httpd
		if err == nil {
			err = advertise.CheckKey(key)
		}
		return key, err
	})
}

// ajpSecret reads upstream.ajp.secret_file; "" without one.
func ajpSecret(c *config.Config) (string, error) {
	return readFor("upstream.ajp.secret_file", c.Upstream.AJP.SecretFile, oneLine)
}

// oneLine reads a file with one secret.
func oneLine(file string) (string, error) {
	text, err := textfile.Text(file)
	if err != nil {
		return "", err
	}
	line, err := textfile.Line(text)
	if err == nil && strings.ContainsFunc(line, unicode.IsControl) {
		err = errors.New("contains a control character")
	}
	return line, err
}
