package bucket

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/internal/auth/secretscope"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// CredentialsFile is the name of the bucket credentials file in a server's data directory.
const CredentialsFile = "bucket-credentials"

// Credentials specifies where to find access keys: in a file, falling back to the environment. The keys are reloaded
// for every request, so rotating them doesn't require a restart.
type Credentials struct {
	File   string // empty to use only the environment
	Getenv func(string) string

	scope *secretscope.Record // the service that each session token is for; nil outside a server's directory
}

// CredentialsOf returns the Credentials for a server's data directory. If data is empty, only the environment is used.
func CredentialsOf(data string) Credentials {
	if data == "" {
		return Credentials{Getenv: os.Getenv}
	}
	c := Credentials{File: filepath.Join(data, CredentialsFile), Getenv: os.Getenv}
	if _, err := os.Stat(filepath.Join(data, "node.json")); err == nil { // a restore needs its directory to stay empty
		c.scope = secretscope.For(data, CredentialsFile)
	}
	return c
}

const (
	accessKeyIDVar     = "AWS_ACCESS_KEY_ID"
	secretKeyVar       = "AWS_SECRET_ACCESS_KEY"
	sessionTokenVar    = "AWS_SESSION_TOKEN"
	credentialsFileVar = "AWS_SHARED_CREDENTIALS_FILE"
)

// HasEnvCredentials reports whether the environment contains credentials or the path of a credentials file.
func HasEnvCredentials() bool {
	return os.Getenv(accessKeyIDVar)+os.Getenv(secretKeyVar)+os.Getenv(credentialsFileVar) != ""
}

// ErrNoCredentials means that neither a file nor the environment contains access keys.
var ErrNoCredentials = errors.New("there are no credentials")

type accessKeys struct {
	id, secret, token string
	section           string // the file's section that has the keys; empty for the environment
}

// loadFor is like load, but withholds a session token that belongs to another service. The secret key needs no such
// check, because it only signs requests and is never sent.
func (c Credentials) loadFor(at Location) (accessKeys, error) {
	k, err := c.load(at)
	if err != nil || k.token == "" || k.section == at.section() || c.scope == nil {
		return k, err
	}
	secret := k.token
	if k.section == at.bucket { // another service can have a bucket of the same name
		secret += " " + at.bucket
	}
	if err := c.scope.Use(secret, at.service()); err != nil {
		return accessKeys{}, fmt.Errorf("%s is not sent to this bucket (%w): put the bucket's credentials into a [%s] "+
			"section of the server's file %s", sessionTokenVar, err, at.section(), CredentialsFile)
	}
	return k, nil
}

// service identifies the service that credentials are valid for.
func (l Location) service() string {
	if strings.HasSuffix(l.host, ".amazonaws.com") { // a key is valid in every region
		return "amazonaws.com"
	}
	return l.host
}

// section names the section of a credentials file that applies only to this bucket at this host.
func (l Location) section() string { return l.host + "/" + l.bucket }

const defaultSection = "default"

// errOtherBuckets means that a credentials file has only sections for other buckets.
var errOtherBuckets = errors.New("it has no section for this bucket")

// load reads the access keys for a bucket. Its errors are shown to users who upload attachments, so they contain
// neither paths nor file contents.
func (c Credentials) load(at Location) (accessKeys, error) {
	const (
		own   = "the server's file " + CredentialsFile
		named = "the file that " + credentialsFileVar + " names"
	)
	switch k, err := keysFromFile(c.File, own, at); {
	case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errOtherBuckets):
		return k, err
	case c.Getenv(accessKeyIDVar)+c.Getenv(secretKeyVar) != "":
		return parseAccessKeys("the environment", c.Getenv)
	case c.Getenv(credentialsFileVar) != "":
		return keysFromFile(c.Getenv(credentialsFileVar), named, at)
	}
	place := own
	if c.File == "" {
		place = "the environment, or into " + named
	}
	return accessKeys{}, fmt.Errorf("%w: put %s and %s into %s", ErrNoCredentials, accessKeyIDVar, secretKeyVar, place)
}

func keysFromFile(file, place string, at Location) (accessKeys, error) {
	text, err := readText(file)
	if err != nil {
		return accessKeys{}, fmt.Errorf("read %s: %w", place, cmp.Or(errors.Unwrap(err), err))
	}
	values, section, err := parseCredentials(text, at)
	if err != nil {
		return accessKeys{}, fmt.Errorf("%s: %w", place, err)
	}
	k, err := parseAccessKeys(place, func(name string) string { return values[name] })
	k.section = section
	return k, err
}

func readText(file string) (string, error) {
	if info, err := os.Stat(file); err != nil {
		return "", err
	} else if !info.Mode().IsRegular() { // opening a FIFO would block forever
		return "", errors.New("it is not a regular file")
	}
	data, err := bounded.ReadFile(file, bounded.Config)
	if err != nil {
		return "", err
	}
	return textfile.Decode(data)
}

// parseCredentials parses NAME=VALUE lines in the formats of shells, systemd and the AWS tools, and returns those of the
// section that applies to a bucket. That is [HOST/BUCKET], or else [BUCKET], or else [default], which includes the lines
// before the first section.
func parseCredentials(text string, at Location) (values map[string]string, section string, err error) {
	sections := map[string]map[string]string{}
	section = defaultSection
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		name, value, found := strings.Cut(strings.TrimPrefix(line, "export "), "=")
		switch next, isHeading := sectionName(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case isHeading:
			section = next
		case !found:
			return nil, "", fmt.Errorf("line %d is not NAME=VALUE, such as %s=YOURKEY", i+1, accessKeyIDVar)
		default:
			if sections[section] == nil {
				sections[section] = map[string]string{}
			}
			sections[section][strings.ToUpper(strings.TrimSpace(name))] = strings.Trim(strings.TrimSpace(value), `"'`)
		}
	}
	for _, name := range []string{at.section(), at.bucket, defaultSection} {
		if sections[name] != nil || (name == defaultSection && len(sections) == 0) {
			return sections[name], name, nil
		}
	}
	return nil, "", errOtherBuckets
}

// sectionName parses a trimmed line that begins a section.
func sectionName(line string) (name string, is bool) {
	if !strings.HasPrefix(line, "[") || !strings.HasSuffix(line, "]") {
		return "", false
	}
	return strings.TrimSpace(line[1 : len(line)-1]), true
}

func parseAccessKeys(place string, get func(name string) string) (accessKeys, error) {
	value := func(name string) string { return strings.TrimSpace(get(name)) }
	for _, name := range []string{accessKeyIDVar, secretKeyVar, sessionTokenVar} {
		switch {
		case value(name) == "" && name != sessionTokenVar:
			return accessKeys{}, fmt.Errorf("%s has no %s", place, name)
		case strings.ContainsFunc(value(name), func(r rune) bool { return r <= ' ' || r > '~' }):
			return accessKeys{}, fmt.Errorf("%s in %s has a space, or a character that is not ASCII", name, place)
		}
	}
	return accessKeys{id: value(accessKeyIDVar), secret: value(secretKeyVar), token: value(sessionTokenVar)}, nil
}

// redact removes the access keys from text received from the service.
func (k accessKeys) redact(text string) string {
	for _, secret := range []string{k.token, k.secret, k.id} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[hidden]")
		}
	}
	return text
}
