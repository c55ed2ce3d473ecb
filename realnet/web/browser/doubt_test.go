//go:build slow || nightly

package browser

import (
	"net/http"
	"testing"

	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
)

// While the provider refuses everybody, people go on talking. An administrator sees who is in doubt, and signs one out.
func TestDoubtInThePage(t *testing.T) {
	tier.Nightly(t, "signin")
	c := startCompany(startCluster(t, 1), 1, "--refresh-every", "1s")
	ada := open(t, c.url).joinAs("ada")
	lea := open(t, c.url).joinAs("lea")
	c.makeAdmin("ada")
	refuse := oidctest.Refuse(http.StatusBadRequest, "invalid_grant", "")
	c.provider.SetBehavior(oidctest.Behavior{Handlers: map[string]http.HandlerFunc{oidctest.TokenPath: refuse}})
	c.AwaitMatch(`(?s)(refused to renew.*){4}`)
	lea.say("still here")
	ada.shows("still here")
	ada.until("dispatchEvent(new Event('focus')), all('#administration').length")
	ada.click("Administration")
	ada.sees(".hint", "2 not confirmed")
	ada.look("accounts-in-doubt")
	ada.clickAmong(".row", "Member")
	ada.sees(".caution", "is not confirming lea")
	ada.look("account-in-doubt")
	ada.clicks("Sign out lea", "Sign out")
	lea.sees(".card", "signed out by")
}
