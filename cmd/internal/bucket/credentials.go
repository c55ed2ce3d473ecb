package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/textfile"
)

// CredentialsFile is the name of the file with the credentials, in a server's directory.
const CredentialsFile = "bucket-credentials"

// Credentials says where keys are found: in a file, or else in the environment. It holds none itself. They are read for
// each request, so new ones need no restart.
type Credentials struct {
	File   string // empty: there is none
	Getenv func(string) string
}

// CredentialsOf gives those of the server in a directory. Without a directory they come from the environment.
func CredentialsOf(data string) Credentials {
	if data == "" {
		return Credentials{Getenv: os.Getenv}
	}
	return Credentials{File: filepath.Join(data, CredentialsFile), Getenv: os.Getenv}
}

const (
	idName     = "AWS_ACCESS_KEY_ID"
	secretName = "AWS_SECRET_ACCESS_KEY"
	tokenName  = "AWS_SESSION_TOKEN"
	fileName   = "AWS_SHARED_CREDENTIALS_FILE"
)

// InEnvironment reports whether the environment has credentials, or names their file.
func InEnvironment() bool { return os.Getenv(idName)+os.Getenv(secretName)+os.Getenv(fileName) != "" }

type keys struct{ id, secret, token string }

// load reads the keys for a bucket. Its errors reach people who upload, so they have no path, and nothing
// that a file holds.
func (c Credentials) load(bucket string) (keys, error) {
	const (
		own   = "the server's file " + CredentialsFile
		named = "the file that " + fileName + " names"
	)
	switch k, err := keysFromFile(c.File, own, bucket); {
	case !errors.Is(err, fs.ErrNotExist):
		return k, err
	case c.Getenv(idName)+c.Getenv(secretName) != "":
		return keysFrom("the environment", c.Getenv)
	case c.Getenv(fileName) != "":
		return keysFromFile(c.Getenv(fileName), named, bucket)
	}
	place := own
	if c.File == "" {
		place = "the environment, or into " + named
	}
	return keys{}, fmt.Errorf("there are no credentials: put %s and %s into %s", idName, secretName, place)
}

func keysFromFile(file, place, bucket string) (keys, error) {
	text, err := readText(file)
	if err != nil {
		return keys{}, fmt.Errorf("read %s: %w", place, cmp.Or(errors.Unwrap(err), err))
	}
	values, err := parseCredentials(text, bucket)
	if err != nil {
		return keys{}, fmt.Errorf("%s: %w", place, err)
	}
	return keysFrom(place, func(name string) string { return values[name] })
}

func readText(file string) (string, error) {
	if info, err := os.Stat(file); err != nil {
		return "", err
	} else if !info.Mode().IsRegular() { // to open a pipe would wait for ever
		return "", errors.New("it is not a regular file")
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, 256<<10))
	if err != nil {
		return "", err
	}
	return textfile.ASCII(data), nil
}

// parseCredentials reads NAME=VALUE lines, as shells, systemd and the AWS tools have them. The section [BUCKET] is for
// that bucket alone. Lines before any section, and the section [default], are for all others.
func parseCredentials(text, bucket string) (map[string]string, error) {
	sections := map[string]map[string]string{}
	section := "default"
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		name, value, found := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[' && strings.HasSuffix(line, "]"):
			section = strings.TrimSpace(line[1 : len(line)-1])
		case !found:
			return nil, fmt.Errorf("line %d is not NAME=VALUE, such as %s=YOURKEY", i+1, idName)
		default:
			if sections[section] == nil {
				sections[section] = map[string]string{}
			}
			sections[section][strings.ToUpper(strings.TrimSpace(name))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	if own := sections[bucket]; own != nil {
		return own, nil
	}
	return sections["default"], nil
}

func keysFrom(place string, get func(name string) string) (keys, error) {
	value := func(name string) string { return strings.TrimSpace(get(name)) }
	for _, name := range []string{idName, secretName, tokenName} {
		switch {
		case value(name) == "" && name != tokenName:
			return keys{}, fmt.Errorf("%s has no %s", place, name)
		case strings.ContainsFunc(value(name), func(r rune) bool { return r <= ' ' || r > '~' }):
			return keys{}, fmt.Errorf("%s in %s has a space, or a character that is not ASCII", name, place)
		}
	}
	return keys{value(idName), value(secretName), value(tokenName)}, nil
}

// hide takes the keys out of what a service has said.
func (k keys) hide(text string) string {
	for _, secret := range []string{k.token, k.secret, k.id} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}
