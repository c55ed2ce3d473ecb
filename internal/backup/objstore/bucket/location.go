package bucket

import (
	"errors"
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Location identifies a prefix in a bucket: https://HOST/BUCKET[/PREFIX][?region=REGION&style=host&plain-http=yes].
type Location struct {
	scheme, host, bucket string
	prefix               string // no leading or trailing slash; empty for the whole bucket
	region               string // if empty, it is queried from the service
	style                string // addressing style: "path", "host", or empty for the service's default
	allowPlainHTTP       bool   // allow HTTP to hosts other than loopback
	allowUnencrypted     bool   // allow backups without encryption
}

const urlSyntax = "https://HOST/BUCKET[/PREFIX][?region=REGION]"

var (
	schemePattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+]+://`)
	regionName    = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)
	folderName    = regexp.MustCompile(`^[A-Za-z0-9_.=-]+$`)
	regionHost    = regexp.MustCompile(`^s3\.(?:dualstack\.)?([a-z0-9-]+)\.amazonaws\.com(?:\.cn)?$`)
	// amazonHost matches virtual-hosted AWS names, which start with the bucket.
	amazonHost = regexp.MustCompile(`^.+\.s3([.-][a-z0-9.-]+)?\.amazonaws\.com$`)
)

// IsURL reports whether text looks like a URL, valid or not, rather than a file name.
func IsURL(text string) bool { return schemePattern.MatchString(strings.TrimSpace(text)) }

// Parse parses a bucket URL. Its errors never quote the URL, because any part of a malformed one could be a secret.
func Parse(text string) (Location, error) {
	if strings.Contains(text, "@") {
		return Location{}, errors.New("a bucket's URL must not contain credentials: put them in the file " +
			CredentialsFile + " in each server's directory")
	}
	u, err := url.Parse(strings.TrimSpace(text))
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	switch {
	case err == nil && u.Scheme == "s3":
		return Location{}, errors.New("an s3:// URL does not say which service has the bucket: write " + urlSyntax +
			", such as https://s3.eu-west-1.amazonaws.com/BUCKET")
	case !isHTTP || u.Hostname() == "" || u.Fragment != "":
		return Location{}, errors.New("a bucket's URL has the form " + urlSyntax)
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return Location{}, errors.New("the port in the bucket's URL is not between 1 and 65535")
	}
	l := Location{scheme: u.Scheme, host: strings.ToLower(u.Host)}
	l.bucket, l.prefix, _ = strings.Cut(strings.Trim(u.Path, "/"), "/")
	if err = l.setOptions(u.RawQuery); err == nil {
		err = l.check(strings.ToLower(u.Hostname()))
	}
	if err != nil {
		return Location{}, err
	}
	return l, nil
}

func (l *Location) setOptions(query string) error {
	wrong := errors.New("a bucket's URL takes only these options, each once: region=REGION, style=path or style=host, plain-http=yes " +
		"and " + UnencryptedOption + ". Credentials go into the file " + CredentialsFile)
	options, err := url.ParseQuery(query)
	if err != nil {
		return wrong
	}
	for name, values := range options {
		switch value := values[0]; {
		case len(values) > 1:
			return wrong
		case name == "region" && regionName.MatchString(value):
			l.region = value
		case name == "style" && (value == "path" || value == "host"):
			l.style = value
		case name == "plain-http" && value == "yes":
			l.allowPlainHTTP = true
		case name == "unencrypted" && value == "yes":
			l.allowUnencrypted = true
		default:
			return wrong
		}
	}
	return nil
}

// IsLoopback reports whether the service is addressed as this machine.
func (l Location) IsLoopback() bool {
	hostname := (&url.URL{Host: l.host}).Hostname()
	ip, _ := netip.ParseAddr(hostname) // a DNS name yields the zero address, which is not loopback
	return ip.IsLoopback() || hostname == "localhost"
}

func (l Location) check(hostname string) error {
	switch {
	case amazonHost.MatchString(hostname) && !strings.HasSuffix(hostname, ".vpce.amazonaws.com"):
		return errors.New("write the bucket's name after the host: https://s3.REGION.amazonaws.com/BUCKET")
	case l.bucket == "":
		return errors.New("the URL does not include a bucket: write " + urlSyntax)
	case s3utils.CheckValidBucketName(l.bucket) != nil:
		return errors.New("a bucket's name has 3 to 63 letters, digits, dots and hyphens")
	case l.scheme == "http" && !l.allowPlainHTTP && !l.IsLoopback():
		return errors.New(
			"with http://, anyone on the network can read and change all files: use https://, or add ?plain-http=yes for a network that you trust",
		)
	case l.prefix == "":
		return nil
	}
	for part := range strings.SplitSeq(l.prefix, "/") {
		if !folderName.MatchString(part) || strings.Trim(part, ".") == "" {
			return errors.New(
				"the prefix after the bucket's name may contain only letters, digits and _ . = - between slashes, and no . or .. segments",
			)
		}
	}
	return nil
}

// pinHost makes client use the host in the URL. For AWS, the library otherwise picks a host from its own region table,
// and falls back to us-east-1 for regions that are newer than the table.
func (l Location) pinHost(client *minio.Core) {
	client.SetS3EnableDualstack(strings.Contains(l.host, ".dualstack."))
	if parts := regionHost.FindStringSubmatch(l.host); parts != nil && (l.region == "" || l.region == parts[1]) &&
		!strings.Contains(l.bucket, ".") {
		// This call only sets the host, but makes the library reject bucket names with dots.
		client.SetS3TransferAccelerate(l.host)
	}
}

// String returns the URL in canonical form.
func (l Location) String() string {
	options := url.Values{}
	if l.region != "" {
		options.Set("region", l.region)
	}
	if l.style != "" {
		options.Set("style", l.style)
	}
	if l.allowPlainHTTP {
		options.Set("plain-http", "yes")
	}
	if l.allowUnencrypted {
		options.Set("unencrypted", "yes")
	}
	u := url.URL{Scheme: l.scheme, Host: l.host, Path: strings.TrimSuffix("/"+l.bucket+"/"+l.prefix, "/"),
		RawQuery: options.Encode()}
	return u.String()
}

// UnencryptedOption is the option in a bucket's URL with which an operator allows unencrypted backups there.
const UnencryptedOption = "unencrypted=yes"

// CutUnencrypted returns a backup location without UnencryptedOption, and reports whether it had that option.
func CutUnencrypted(location string) (rest string, found bool) {
	l, err := Parse(location)
	if err != nil || !l.allowUnencrypted {
		return location, false
	}
	l.allowUnencrypted = false
	return l.String(), true
}

// WithUnencrypted adds UnencryptedOption to a valid URL.
func WithUnencrypted(location string) string {
	l, _ := Parse(location) // the caller has validated it
	l.allowUnencrypted = true
	return l.String()
}

// Join returns the location of name under this prefix.
func (l Location) Join(name string) Location {
	l.prefix = l.key(name)
	return l
}

// Split is the inverse of Join. name is empty if l is a whole bucket.
func (l Location) Split() (folder Location, name string) {
	i := strings.LastIndex(l.prefix, "/")
	name = l.prefix[i+1:]
	l.prefix = l.prefix[:max(i, 0)]
	return l, name
}

// key returns the full S3 key of the object called name under this prefix.
func (l Location) key(name string) string { return strings.TrimPrefix(l.prefix+"/"+name, "/") }

// IsSamePlace reports whether two locations differ at most in how they are accessed.
func (l Location) IsSamePlace(other Location) bool {
	return l.host == other.host && l.bucket == other.bucket && l.prefix == other.prefix
}
