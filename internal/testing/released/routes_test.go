package released

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// documentedRoutes are the routes in the manual, apart from webhooks and the Web API, which the story covers. The
// requests have no body or credentials, so some are rejected, but not as unknown.
var documentedRoutes = []struct{ method, port, path string }{
	{"GET", "web", "/"},
	{"GET", "web", "/join"},
	{"GET", "web", "/signin"},
	{"GET", "web", "/readyz"},
	{"GET", "web", "/readyz?voter"},
	{"GET", "web", "/readyz?reachable"},
	{"POST", "web", "/api/files"},
	{"POST", "web", "/api/sso/logout"},
	{"GET", "metrics", "/healthz"},
	{"GET", "metrics", "/readyz"},
	{"GET", "metrics", "/metrics"},
	{"GET", "metrics", "/debug/pprof/"},
}

// Each route in the latest release's manual responds with the same status. Each metric in that manual keeps its name,
// type and labels.
func TestReleasedRoutes(t *testing.T) {
	tier.Slow(t)
	r := latest(t)
	m := r.manual(t)
	text := strings.Join(slices.Collect(maps.Values(m.pages)), "")
	for _, route := range documentedRoutes {
		if !strings.Contains(text, route.path) {
			t.Errorf("the manual doesn't show %s", route.path)
		}
	}
	was, metricsWere := visitRoutes(t, r.commands(t), m)
	is, metricsAre := visitRoutes(t, today, m)
	if !slices.Contains(metricsWere, "# TYPE parley_is_leader gauge") {
		t.Errorf("the release's metrics were not parsed correctly: %q", metricsWere)
	}
	differences := m.compareOutputs(was, is)
	for _, metric := range without(metricsWere, metricsAre) {
		differences = append(differences, "/metrics: no "+metric)
	}
	reportBreaks(t, differences)
}

var (
	metricLine = regexp.MustCompile(`(?m)^(?:# TYPE (parley\w+) \w+|(parley\w+?)(?:_bucket|_sum|_count)?\{.*\})`)
	labelValue = regexp.MustCompile(`="(?:[^"\\]|\\.)*"`)
)

// visitRoutes returns the routes' statuses, and the types and label names of the documented metrics.
func visitRoutes(t *testing.T, version binaries, m manual) (statuses []output, metrics []string) {
	address := realnettest.FreeAddresses(t, 1)[0]
	// With this --warn-after, the server checks the cluster's health every 3 seconds.
	page := found(t, version, 1, "init").servePage(version, "--metrics", address, "--warn-after", "2m")
	ports := map[string]string{"web": page, "metrics": "http://" + address}
	var text string
	realnettest.Until(t, "the metrics of the first health check", func() bool {
		text = newVisitor(t, page).request(200, "GET", ports["metrics"]+"/metrics", "")
		return strings.Contains(text, "parley_cluster_available")
	})
	for _, line := range metricLine.FindAllStringSubmatch(text, -1) {
		if m.shows(line[1] + line[2]) {
			metrics = append(metrics, labelValue.ReplaceAllString(line[0], ""))
		}
	}
	for _, route := range documentedRoutes {
		request, err := http.NewRequestWithContext(t.Context(), route.method, ports[route.port]+route.path, nil)
		check(t, err)
		response, err := http.DefaultClient.Do(request)
		check(t, err)
		check(t, response.Body.Close())
		name := fmt.Sprintf("%s %s on the %s port", route.method, route.path, route.port)
		statuses = append(statuses, output{Name: name, Code: response.StatusCode})
	}
	slices.Sort(metrics)
	return statuses, slices.Compact(metrics)
}
