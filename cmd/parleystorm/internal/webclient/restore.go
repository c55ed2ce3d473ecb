package webclient

import (
	"net/http"
	"net/url"

	"parley/internal/testing/webfailover"
)

// ReloadAfterRestore does what the web app does when it finds a restored cluster: it reloads under the shared name and
// keeps its outbox. Call it before that cluster starts. The cluster must contain everything that the page has seen.
func (p *Page) ReloadAfterRestore(epoch uint64) {
	p.post(p.ctx, func() {
		p.epoch = epoch
		p.anchor.Check = 0 // a restore starts a new hash chain
		p.forgetSealedCookies()
		for _, cancel := range p.searchCancels {
			cancel()
		}
		p.searchCancels = nil
		if p.standbySocket != nil {
			p.standbySocket.close()
			p.standbySocket = nil
		}
		p.resetFailover([]string{p.cfg.URL}, 0)
		if p.socket != nil {
			p.dropSocket()
		}
		p.step(webfailover.Connect{})
	})
}

// forgetSealedCookies removes the cookies for the servers' own host names, which the restored cluster cannot decrypt.
func (p *Page) forgetSealedCookies() {
	if p.cancelCookieUpdate != nil {
		p.cancelCookieUpdate()
	}
	for _, address := range p.servers {
		host, err := url.Parse(address)
		if err != nil || address == p.cfg.URL {
			continue
		}
		for _, cookie := range p.browser.Jar.Cookies(host) {
			p.browser.Jar.SetCookies(host, []*http.Cookie{{Name: cookie.Name, Path: "/", MaxAge: -1}})
		}
	}
}
