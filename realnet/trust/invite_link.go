package trust

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"parley/internal/sys/bounded"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/pasted"
	"parley/realnet/wire"
)

// ServersPath is the web app path that serves the cluster's addresses and keys, as an Invitation without a code.
const ServersPath = "/api/servers"

// Link returns the invitation as a link to the web app at the URL page: https://NAME/join#CODE.
func (in Invitation) Link(page string) string {
	return strings.TrimSuffix(page+"/join#"+base64.RawURLEncoding.EncodeToString(in.Code), "#")
}

// Text returns the form of the invitation to share: Link if other machines can open the web app, and String otherwise.
func (in Invitation) Text(page string) string {
	if strings.HasPrefix(page, "https://") && len(in.Code) > 0 {
		return in.Link(page)
	}
	return in.String()
}

// ResolveInvitation parses an invitation in either form. For a link, it fetches the addresses and keys from the web
// app, and trusts them on the basis of the web app's TLS certificate. The code is not sent in that request and never
// appears in an error.
func ResolveInvitation(ctx context.Context, text string) (Invitation, error) {
	link := pasted.Token(text)
	if !strings.HasPrefix(link, "https://") && !strings.HasPrefix(link, "http://") {
		return ParseInvitation(text)
	}
	page, code, err := parseInviteLink(link)
	if err != nil {
		return Invitation{}, err
	}
	in, err := fetchServers(ctx, page)
	if err != nil {
		return Invitation{}, fmt.Errorf("ask %s for its servers: %w", page, err)
	}
	in.Code = code
	return in, nil
}

func parseInviteLink(link string) (page string, code []byte, err error) {
	link, codeText, coded := strings.Cut(link, "#")
	u, err := url.Parse(link)
	if err != nil || u.Host == "" || u.Path != "/join" {
		return "", nil, fmt.Errorf("this is not a valid invite: invites start with %s or look like https://NAME/join#CODE",
			invitationScheme)
	}
	if u.Scheme != "https" && !hostport.IsLoopback(u.Hostname()) {
		return "", nil, fmt.Errorf("the invite leads to %q without TLS: ask for one that begins with https://", u.Host)
	}
	if coded {
		if code, err = base64.RawURLEncoding.DecodeString(codeText); err != nil || len(code) != wire.InviteLen {
			return "", nil, errCorruptInvitation
		}
	}
	return u.Scheme + "://" + u.Host, code, nil
}

func fetchServers(ctx context.Context, page string) (Invitation, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, page+ServersPath, nil)
	if err != nil {
		return Invitation{}, err
	}
	request.Close = true
	client := http.Client{Timeout: 30 * time.Second, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // a redirect could downgrade to plain HTTP
	}}
	answer, err := client.Do(request)
	if err != nil {
		return Invitation{}, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return Invitation{}, fmt.Errorf("it returned HTTP status %d", answer.StatusCode)
	}
	text, err := bounded.ReadAll(answer.Body, 16<<10)
	if err != nil {
		return Invitation{}, err
	}
	return ParseInvitation(string(text))
}
