package bucket

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/sys/durable"
	"parley/internal/text/textfile"
)

// StaticCredentials returns Credentials that an operator has entered.
func StaticCredentials(id, secret string) Credentials {
	keys := map[string]string{accessKeyIDVar: id, secretKeyVar: secret}
	return Credentials{Getenv: func(name string) string { return keys[name] }}
}

// ReadCredentials returns the Credentials for a bucket from text in the format of CredentialsFile.
func ReadCredentials(data []byte, at Location) (Credentials, error) {
	text, err := textfile.Decode(data)
	if err != nil {
		return Credentials{}, err
	}
	values, _, err := parseCredentials(text, at)
	getenv := func(name string) string { return values[name] }
	if err == nil {
		_, err = parseAccessKeys("it", getenv)
	}
	return Credentials{Getenv: getenv}, err
}

// HasSavedCredentials reports whether a data directory has credentials that apply to a bucket, and whether they are in a section that
// names the bucket.
func HasSavedCredentials(data string, at Location) (exists, isNamed bool) {
	k, err := keysFromFile(filepath.Join(data, CredentialsFile), "", at)
	return err == nil, err == nil && k.section != defaultSection
}

// SameService reports whether two buckets are at the same host.
func (l Location) SameService(other Location) bool { return l.service() == other.service() }

// SaveFor adds the credentials to a data directory, in a section that applies only to this bucket at this host. undo
// restores the file.
func (c Credentials) SaveFor(at Location, data string) (undo func() error, err error) {
	k, err := c.load(at)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(data, CredentialsFile)
	write := func(text string) error {
		return durable.Replace(file, func(draft *os.File) error {
			_, err := draft.WriteString(text)
			return errors.Join(err, draft.Chmod(0o600), durable.ChownToDirOwner(data, draft))
		})
	}
	old, err := readText(file)
	undo = func() error { return write(old) }
	if errors.Is(err, fs.ErrNotExist) {
		undo = func() error { return os.Remove(file) }
	} else if err != nil {
		return nil, err
	}
	text := withoutSection(old, at.section()) +
		fmt.Sprintf("[%s]\n%s=%s\n%s=%s\n", at.section(), accessKeyIDVar, k.id, secretKeyVar, k.secret)
	if k.token != "" {
		text += sessionTokenVar + "=" + k.token + "\n"
	}
	return undo, write(text)
}

// withoutSection returns the other lines of a credentials file, each with its line break.
func withoutSection(text, section string) string {
	var kept strings.Builder
	isInside := false
	for line := range strings.Lines(text) {
		if name, is := sectionName(strings.TrimSpace(line)); is {
			isInside = name == section
		}
		if !isInside {
			kept.WriteString(strings.TrimSuffix(line, "\n") + "\n")
		}
	}
	return kept.String()
}
