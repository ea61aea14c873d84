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

// CheckFiles reads the secret and token files of a configuration in the same way as a replica. The
// error has one line for each invalid file, with its position in the configuration.
func CheckFiles(c *config.Config) error {
	wrong := map[string]string{}
	check := func(err error) {
		if f, ok := errors.AsType[fileError](err); ok {
			wrong[f.key] = f.reason
		}
	}
	_, err := clusterSecrets(c)
	check(err)
	_, err = acmeKeyring(c)
	check(err)
	_, err = mcmpTokens(c)
	check(err)
	_, err = advertiseKey(c)
	check(err)
	_, err = ajpSecret(c)
	check(err)
	_, err = adminTokens(c)
	check(err)
	_, err = tracingHeaders(c)
	check(err)
	return c.Refused(wrong)
}

// fileError reports an invalid file that a configuration key refers to.
type fileError struct{ key, file, reason string }

func (e fileError) Error() string { return e.key + ": " + e.file + ": " + e.reason }

// readKeyFile reads the file that a configuration key refers to. It returns the zero value if the
// file name is empty.
func readKeyFile[T any](key, file string, read func(file string) (T, error)) (T, error) {
	var none T
	if file == "" {
		return none, nil
	}
	got, err := read(file)
	if err == nil {
		return got, nil
	}
	reason := err.Error()
	if e, ok := errors.AsType[*textfile.ContentError](err); ok { // fileError adds the file name itself
		if reason = e.Err.Error(); e.Line > 0 {
			reason = fmt.Sprintf("line %d: %v", e.Line, e.Err)
		}
	} else if e, ok := errors.AsType[*fs.PathError](err); ok {
		reason = e.Err.Error()
	}
	return none, ConfigError{Err: fileError{key, file, reason}}
}

// clusterSecrets reads cluster.secret_file. It returns nil if the key is not set.
func clusterSecrets(c *config.Config) ([]raftnode.Secret, error) {
	return readSecretsFile("cluster.secret_file", c.Cluster.SecretFile)
}

func readSecretsFile(key, file string) ([]raftnode.Secret, error) {
	return readKeyFile(key, file, func(file string) ([]raftnode.Secret, error) {
		secrets, _, err := raftnode.ReadSecretFile(file) // package config has already warned about unsafe file permissions
		return secrets, err
	})
}

// mcmpTokens reads mcmp.tokens_file, which holds one token per line.
func mcmpTokens(c *config.Config) ([]string, error) {
	return readKeyFile("mcmp.tokens_file", c.MCMP.TokensFile, func(file string) ([]string, error) {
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
	return readKeyFile("admin.tokens_file", c.Admin.TokensFile, admin.ReadTokens)
}

// advertiseKey reads mcmp.advertise.security_key_file. It returns nil if the key is not set.
func advertiseKey(c *config.Config) ([]byte, error) {
	return readKeyFile("mcmp.advertise.security_key_file", c.MCMP.Advertise.SecurityKeyFile, func(file string) ([]byte, error) {
		key, err := textfile.Text(file)
		key = bytes.TrimRight(key, "\r\n") // spaces are significant, as in httpd
		if err == nil {
			err = advertise.CheckKey(key)
		}
		return key, err
	})
}

// ajpSecret reads upstream.ajp.secret_file. It returns "" if the key is not set.
func ajpSecret(c *config.Config) (string, error) {
	return readKeyFile("upstream.ajp.secret_file", c.Upstream.AJP.SecretFile, readSecretLine)
}

// readSecretLine reads a file that holds a single secret on one line.
func readSecretLine(file string) (string, error) {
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
