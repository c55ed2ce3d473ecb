package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/wire"
)

// oldNameView describes the host name of a previous domain. Dates are Unix milliseconds. A last-use date is 0 if no
// server has seen such a use since it started.
type oldNameView struct {
	Name      string `json:"name"`
	NotAfter  int64  `json:"not_after_ms"`
	WebhookMs int64  `json:"webhook_ms"`
	PageMs    int64  `json:"page_ms"`
	OtherMs   int64  `json:"other_ms"`
}

// addOldNames merges one server's report on previous domains into d.
func (d *domainView) addOldNames(server string, told *wire.DomainStatus) {
	if told.GetFlag() != "" {
		d.Flags[server] = told.GetFlag()
	}
	for _, old := range told.GetOldNames() {
		i := slices.IndexFunc(d.OldNames, func(v oldNameView) bool { return v.Name == old.GetName() })
		if i < 0 {
			i = len(d.OldNames)
			d.OldNames = append(d.OldNames, oldNameView{Name: old.GetName(), NotAfter: old.GetNotAfterMs()})
		}
		v := &d.OldNames[i]
		v.WebhookMs = max(v.WebhookMs, old.GetWebhookMs())
		v.PageMs = max(v.PageMs, old.GetPageMs())
		v.OtherMs = max(v.OtherMs, old.GetOtherMs())
	}
}

// PrintOldNames prints the previous domains, when they stop working and who still uses them. present is the current
// domain.
func (v *siteView) PrintOldNames(w io.Writer, present string) {
	if v.Domain == nil {
		return
	}
	for _, old := range v.Domain.OldNames {
		fmt.Fprintf(w, "Previous domain %s: %s on %s; %s\n", old.Name,
			cli.Either(old.NotAfter < time.Now().UnixMilli(), "STOPPED working", "stops working"),
			formatDate(old.NotAfter), old.describeLastUses())
	}
	if len(v.Domain.OldNames) > 0 {
		fmt.Fprintf(w, "  Change the URLs of all webhooks and bots to %s. Users must sign in there, reinstall the web app and turn notifications on again.\n", present)
	}
	for _, server := range slices.Sorted(maps.Keys(v.Domain.Flags)) {
		fmt.Fprintf(w, "%s was started with --domain %s, which has no effect now that the domain is %s. You can remove the flag\n",
			server, v.Domain.Flags[server], present)
	}
}

func (v oldNameView) describeLastUses() string {
	var list []string
	for i, ms := range []int64{v.WebhookMs, v.PageMs, v.OtherMs} {
		if ms != 0 {
			list = append(list,
				fmt.Sprintf("by %s on %s", []string{"a webhook or bot", "the web app", "another client"}[i], formatDate(ms)))
		}
	}
	return cli.Either(list == nil, "not used since the change, or since the servers started",
		"last used "+strings.Join(list, ", "))
}

func formatDate(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04 UTC") }
