package linkpreview

import (
	"errors"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"code.dny.dev/ssrf"
)

// addressRule allows only TCP connections to ports 80 and 443 of public addresses. The dialer applies it to each
// resolved address just before connecting, so it also covers redirects and DNS rebinding.
var addressRule = ssrf.New()

// secretLink matches the path, query and fragment of Parley's invite, reset, email and webhook URLs. It applies to any
// host, because a server doesn't know every name under which a proxy serves it.
var secretLink = regexp.MustCompile(`^/((join|reset|rescue|email)\?[^#]*#.|unsubscribe\?t=|hooks/[a-z2-7]{32}\b)`)

var errForbiddenURL = errors.New("this URL is never fetched")

// checkURL rejects a URL that has credentials, is not HTTP or HTTPS, or belongs to Parley.
func checkURL(u *url.URL, ownHosts []string) error {
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	isOwn := slices.ContainsFunc(ownHosts, func(own string) bool { return strings.EqualFold(own, host) })
	isSecret := secretLink.MatchString(path.Clean(u.Path) + "?" + u.RawQuery + "#" + u.Fragment)
	isWeb := u.Scheme == "http" || u.Scheme == "https"
	if !isWeb || u.User != nil || isOwn || isSecret {
		return errForbiddenURL
	}
	return nil
}
