package status

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// webAppView describes where a server serves the web app.
type webAppView struct {
	Server  string `json:"server"`
	URL     string `json:"url"`
	Address string `json:"own_address,omitempty"` // the address at which browsers reach only this server
	Taken   string `json:"usual_in_use,omitempty"`
}

func (v *View) findWebURLs(replies map[uint64]*wire.StatusReply) {
	for _, m := range v.Members {
		id, _ := serverdir.ParseNode(m.ID)
		if r := replies[uint64(id)]; r.GetPage() != "" {
			v.Pages = append(v.Pages, webAppView{m.ID, r.GetPage(), r.GetPageAddress(), r.GetPageTaken()})
		}
	}
}

// printWebURLs prints each server's web app URL. A fallback port is mentioned, but isn't a problem because the web app
// works there.
func (v *View) printWebURLs(w io.Writer) {
	defer v.printMissingHTTPS(w)
	if v.onScreen && !slices.ContainsFunc(v.Pages, func(p webAppView) bool { return p.Taken != "" }) {
		v.printWebURLsBriefly(w)
		return
	}
	for _, p := range v.Pages {
		fmt.Fprintf(w, "Web app on %s: %s", p.Server, p.URL)
		if cmp.Or(p.Address, p.URL) != p.URL {
			fmt.Fprintf(w, ", direct address %s", p.Address)
		}
		fmt.Fprintln(w)
		if p.Taken != "" {
			fmt.Fprintf(w,
				"  The port changed because %s was in use. Browsers store drafts and unsent messages per port, so free the original port and restart %s.\n",
				p.Taken, p.Server)
		}
	}
}

// printWebURLsBriefly prints one line for the URLs, and one for the servers' own addresses if they have any.
func (v *View) printWebURLsBriefly(w io.Writer) {
	var urls sharedTexts
	var own []string
	for _, p := range v.Pages {
		urls.add(p.Server, p.URL)
		if cmp.Or(p.Address, p.URL) != p.URL {
			own = append(own, p.Server+" "+p.Address)
		}
	}
	var list []string
	for _, url := range urls {
		list = append(list, strings.Join(url.servers, ", ")+" "+url.text)
	}
	if len(list) > 0 {
		fmt.Fprintln(w, "Web app:", strings.Join(list, "   "))
	}
	if len(own) > 0 {
		fmt.Fprintln(w, "  Direct addresses:", strings.Join(own, "   "))
	}
}

// printMissingHTTPS names the servers that have no HTTPS although others do.
func (v *View) printMissingHTTPS(w io.Writer) {
	var plain []string
	for _, p := range v.Pages {
		if strings.HasPrefix(p.URL, "http://") {
			plain = append(plain, p.Server)
		}
	}
	if len(plain) > 0 && len(plain) < len(v.Pages) {
		fmt.Fprintf(w, "  HTTPS is not set up on %s. Each server needs its own --web flags: see docs/operating/https.md.\n",
			strings.Join(plain, ", "))
	}
}

// FirstWebURL returns the web app's URL from the first server that reports one starting with scheme. It returns "" if none
// does in time.
func FirstWebURL(
	ctx context.Context, keys trust.ClusterKeys, servers []string, scheme string, within time.Duration,
) string {
	return FirstResponse(ctx, keys, servers, within, func(status *wire.StatusReply) (string, bool) {
		return status.GetPage(), strings.HasPrefix(status.GetPage(), scheme)
	})
}
