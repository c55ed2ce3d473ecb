//go:build slow || nightly

package browser

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/chromedp/cdproto/page"
)

var lag = flag.Duration("lag", 0,
	"delay the page's frames and requests by up to this long, and pause some steps of a test, to find its races")

// laggingNetwork delays each frame of a WebSocket, in order, and each answer to a fetch. Its argument is
// the longest delay in ms.
const laggingNetwork = `((ms, later, { send }, { set }, fetch) => {
	const delay = () => new Promise((done) => later(done, ms * Math.random() ** 2));
	const queue = (last) => (step) => { last = Promise.allSettled([last, delay()]).then(step); };
	const [sent, received] = [queue(), queue()];
	WebSocket.prototype.send = function (text) { sent(() => this.readyState === WebSocket.OPEN && send.call(this, text)); };
	Object.defineProperty(WebSocket.prototype, 'onmessage', { set(receive) {
		this.receive = receive;
		set.call(this, (event) => received(() => this.receive?.(event)));
	} });
	window.fetch = (...args) => fetch(...args).finally(delay);
})(%d, setTimeout.bind(window), WebSocket.prototype, Object.getOwnPropertyDescriptor(WebSocket.prototype, 'onmessage'), fetch.bind(window))`

// slowDownPage shows the steps that do not wait for the page.
func (p *tab) slowDownPage() {
	if *lag > 0 && p.ctx != nil {
		devtools(p, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`,
			fmt.Sprintf(laggingNetwork, lag.Milliseconds()))
	}
}

// slowDownTest shows the steps that must be faster than a timer of the page.
func slowDownTest() {
	if *lag > 0 && rand.IntN(10) == 0 {
		time.Sleep(4 * *lag)
	}
}
