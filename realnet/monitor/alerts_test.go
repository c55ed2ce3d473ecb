package monitor

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// series has the values of metrics in promtool's notation, one for each minute of half an hour. A key is a metric
// without "parley_", and perhaps labels. Before it stand the servers that it is for: "23 has_leader".
type series map[string]string

const (
	yes        = "1x30"
	no         = "0x30"
	falls      = "1x4 0x25"
	rises      = "0x4 1x25"
	stalls     = "0x4 20+60x25"
	vanishes   = "1x4 stale"
	sends      = "send_duration_seconds_count"
	stored     = sends + ` outcome="stored"`
	failed     = sends + ` outcome="failed"`
	quickSends = `send_duration_seconds_bucket outcome="stored",le="1"`
	delivered  = "delivery_duration_seconds_count"
	quickly    = `delivery_duration_seconds_bucket le="1"`
)

// healthy is a cluster of three. An empty value in a case removes a series.
var healthy = series{
	"123 up": yes, "123 running": yes, "123 has_leader": yes, "1 is_leader": yes, "123 is_voter": yes,
	"123 cluster_available": yes,
	"123 voters":            "3x30",
	"123 voters_linked":     "3x30", "123 disk_stalled_seconds": no, "123 save_p99_seconds": "0.9x30",
	"1 backup_age_seconds":     "60x30",
	`23 peer_linked peer="n1"`: yes, `13 peer_linked peer="n2"`: yes, `12 peer_linked peer="n3"`: yes,
	"123 disk_free_bytes": "2e9x30", "1 backup_interval_seconds": "60x30",
	"1 " + stored: "0+9x30", "1 " + quickSends: "0+9x30", "1 " + failed: no, "1 " + delivered: "0+9x30",
	"1 " + quickly: "0+9x30",
}

var alertCases = []struct {
	name   string
	gone   string // servers that have no metrics from the fifth minute on, but for those in series
	series series
	fire   string // all alerts that ever do. Critical ones end with !
}{
	{name: "healthy"},
	{name: "all down", gone: "123", series: series{"123 up": falls}, fire: "ClusterDown! ServerDown"},
	{name: "all vanish", gone: "123", fire: "ClusterDown!"},
	{name: "never a target", gone: "123", series: series{"123 up": "", "123 running": ""}, fire: "ClusterDown!"},
	{name: "no store is open", gone: "123", series: series{"123 up": yes, "123 running": falls},
		fire: "ClusterDown! ServerDown"},
	{name: "one of two clusters vanishes", gone: "123", series: series{"4 up": yes, "4 running": yes},
		fire: "ClusterDown!"},
	{name: "a single server is down", series: series{"4 up": falls, "4 running": vanishes},
		fire: "ClusterDown! ServerDown"},
	{name: "all restart", series: series{"123 up": "1x4 0 1x24", "123 running": "1x4 stale 1x24"}},
	{name: "one down", gone: "3", series: series{"3 up": falls, `12 peer_linked peer="n3"`: falls}, fire: "ServerDown"},
	{name: "one vanishes", gone: "3", series: series{`12 peer_linked peer="n3"`: falls}, fire: "ServerMissing"},
	{name: "one link is cut", series: series{`1 peer_linked peer="n3"`: falls}},
	{name: "two vanish", gone: "23", series: series{"1 has_leader": falls, "1 cluster_available": falls},
		fire: "NoLeader!"},
	{name: "one is isolated", series: series{"3 has_leader": falls, "3 cluster_available": falls},
		fire: "ServerIsolated"},
	{name: "the only upgraded server is isolated", fire: "ServerIsolated",
		series: series{"3 has_leader": falls, "12 cluster_available": "", "3 cluster_available": falls}},
	{name: "one is isolated, and the others cannot commit", fire: "ServerIsolated Unavailable!",
		series: series{"3 has_leader": falls, "123 cluster_available": falls}},
	{name: "no leader", series: series{"123 has_leader": falls, "123 cluster_available": falls}, fire: "NoLeader!"},
	{name: "no leader beside a healthy cluster", series: series{"123 has_leader": falls, "4 has_leader": yes},
		fire: "NoLeader!"},
	{name: "a stalled server still names a leader", fire: "DiskStalled NoLeader!",
		series: series{"12 has_leader": falls, "3 disk_stalled_seconds": stalls}},
	{name: "a leader that cannot commit", series: series{"123 cluster_available": falls}, fire: "Unavailable!"},
	{name: "a crash loop", series: series{`12 cluster_problem cause="crash-loop"`: rises}, fire: "Degraded"},
	{name: "a short catch-up", series: series{`123 cluster_problem cause="catching-up"`: "0x4 1x2 0x22"}},
	{name: "an election", series: series{"123 has_leader": "1x4 0 1x24", "1 " + failed: "0x4 500x25"}},

	{name: "one stalls", series: series{"3 disk_stalled_seconds": stalls, "3 has_leader": falls}, fire: "DiskStalled"},
	{name: "two stall", series: series{"23 disk_stalled_seconds": stalls, "123 cluster_available": falls},
		fire: "DiskStalled MajorityStalled!"},
	{name: "a voter and a learner stall", series: series{"23 disk_stalled_seconds": stalls, "3 is_voter": no},
		fire: "DiskStalled"},
	{name: "one stalls, and one is gone", gone: "3",
		series: series{"2 disk_stalled_seconds": stalls, "12 voters_linked": "3x4 2x25"},
		fire:   "DiskStalled MajorityStalled!"},
	{name: "a single server stalls", fire: "DiskStalled MajorityStalled!",
		series: series{"4 disk_stalled_seconds": stalls, "4 is_voter": yes, "4 voters": yes, "4 voters_linked": yes,
			"4 has_leader": falls}},
	{name: "all stall for a moment",
		series: series{"123 disk_stalled_seconds": "0x4 25 0x24", "123 save_p99_seconds": "0x5 25 25 0x22"}},
	{name: "slow disk", series: series{"2 save_p99_seconds": "1.1x30"}, fire: "DiskSlow"},

	{name: "sends fail", series: series{"1 " + failed: "0+2x30"}, fire: "SendsFail!"},
	{name: "few sends of many fail",
		series: series{"1 " + failed: "0+2x30", "1 " + stored: "0+99x30", "1 " + quickSends: "0+99x30"}},
	{name: "a stalled server sends clients away",
		series: series{"3 " + failed: "0+9x30", "3 disk_stalled_seconds": stalls},
		fire:   "DiskStalled"},
	{name: "a bot is limited", series: series{"1 " + sends + ` outcome="limited"`: "0+999x30"}},
	{name: "slow sends", series: series{"1 " + quickSends: "0+7x30"}, fire: "SendsSlow"},
	{name: "slow in Prometheus 3", fire: "SendsSlow DeliveriesSlow", series: series{
		"1 " + quickSends: "", `1 send_duration_seconds_bucket outcome="stored",le="1.0"`: no,
		"1 " + quickly: "", `1 delivery_duration_seconds_bucket le="1.0"`: no}},
	{name: "slow deliveries", series: series{"1 " + quickly: "0+7x30"}, fire: "DeliveriesSlow"},
	{name: "few of many are slow", series: series{
		"1 " + stored: "0+99x30", "1 " + quickSends: "0+97x30", "1 " + delivered: "0+99x30",
		"1 " + quickly: "0+97x30"}},
	{name: "one slow burst", series: series{
		"1 " + stored: "0x4 500x25", "1 " + quickSends: no, "1 " + delivered: "0x4 500x25", "1 " + quickly: no}},
	{name: "a quiet team", series: series{
		"1 " + stored: "0+0.3x30", "1 " + quickSends: no, "1 " + failed: "0+0.3x30", "1 " + delivered: "0+0.3x30",
		"1 " + quickly: no}},
	{name: "nobody writes",
		series: series{"1 " + stored: no, "1 " + quickSends: no, "1 " + delivered: no, "1 " + quickly: no}},

	{name: "disks", series: series{"1 disk_short": rises, "2 damaged": rises}, fire: "DiskFillsUp DataDamaged!"},
	{name: "backups", series: series{"1 backup_failed": "1x70", "1 up": "1x70", "1 running": "1x70"},
		fire: "BackupMissing"},
	{name: "continuous backup", series: series{"1 backup_lag_seconds": "61x30"}, fire: "BackupLagging"},
	{name: "files",
		fire: "FilesLacking FilesLost! FilesDiskFillsUp FilesDiskFails! FileQuotaFillsUp NoRoomForFiles BucketFails!",
		series: series{"1 files_stalled_seconds": "61x30", "1 files_lost": rises, "1 files_given_up": no,
			"1 files_disk_low":     rises,
			"1 files_disk_failing": rises, "1 files_quota_used_ratio": rises, "1 files_no_room": rises,
			"1 bucket_failing": rises}},
	{name: "certificates", fire: "CertificateNotRenewed CertificateEnds! OldNameInUse", series: series{
		"1 certificate_order_failed": "1x70", "1 up": "1x70", "1 running": "1x70", "1 certificate_old_name_in_use": yes,
		"1 certificate_expiry_timestamp_seconds": "86400x30", "1 certificate_lifetime_seconds": "7776000x30"}},
	{name: "push and erasure",
		series: series{"1 push_failing_seconds": "601x30", "1 erasure_waiting_seconds": "601x30"},
		fire:   "PushServiceFails ErasureOverdue"},
	{name: "just within the limits", series: series{
		"1 disk_short": no, "1 damaged": no, "1 backup_failed": no, "1 files_stalled_seconds": "60x30",
		"1 backup_lag_seconds": "60x30", "1 backup_file_lag_seconds": "3600x30",
		"1 files_lost":     yes,
		"1 files_given_up": yes, "1 files_disk_low": no, "1 files_disk_failing": no,
		"1 files_quota_used_ratio": "0.89x30",
		"1 files_no_room":          no, "1 bucket_failing": no, "1 certificate_order_failed": no,
		"1 certificate_old_name_in_use":          no,
		"1 certificate_expiry_timestamp_seconds": "1300000x30", "1 certificate_lifetime_seconds": "7776000x30",
		"1 push_failing_seconds": "600x30", "1 erasure_waiting_seconds": "600x30"}},
}

// byServer gives each server series of its own, with the labels that a PodMonitor adds. Server 4 is another cluster.
func (s series) byServer(job string, each func(server rune, name, values string)) {
	for key, values := range s {
		servers, rest, _ := strings.Cut(key, " ")
		metric, labels, _ := strings.Cut(rest, " ")
		if metric != "up" {
			metric = "parley_" + metric
		}
		for _, n := range servers {
			each(n, fmt.Sprintf(`%s{job=%q,namespace="%t",instance="%c",%s}`, metric, job, n == '4', n, labels), values)
		}
	}
}

// With the times of docs/monitoring/alerts.yml, exactly the right alerts fire in each case. Each alert has a case.
func TestAlertRules(t *testing.T) {
	tier.Nightly(t, "alerts")
	promtool := tier.Tool(t, "promtool")
	rules, err := os.ReadFile("../../docs/monitoring/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var tested []string
	for _, c := range alertCases {
		fire := strings.Fields(c.fire)
		for _, job := range []string{"parley", "parley-servers"} {
			input := series{}
			healthy.byServer(job, func(server rune, name, values string) {
				if strings.ContainsRune(c.gone, server) {
					values, _, _ = strings.Cut(values, "x")
					values += "x4 stale"
				}
				input[name] = values
			})
			c.series.byServer(job, func(_ rune, name, values string) { input[name] = values })
			maps.DeleteFunc(input, func(_, values string) bool { return values == "" })
			t.Run(c.name+" in "+job, func(t *testing.T) { runPromtool(t, promtool, rules, input, fire) })
		}
		tested = append(tested, fire...)
	}
	t.Run("renamed job that also scrapes a failing application", func(t *testing.T) {
		input := series{}
		add := func(_ rune, name, values string) { input[name] = values }
		series{"123 up": vanishes, "123 running": vanishes}.byServer("parley", add)
		series{"123 up": "_x5 1x25", "123 running": "_x5 1x25", "1 backup_age_seconds": "60x30",
			"45 up": no}.byServer("pods", add)
		runPromtool(t, promtool, rules, input, nil)
	})
	for _, m := range regexp.MustCompile(`alert: Parley(\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !slices.Contains(tested, m[1]) && !slices.Contains(tested, m[1]+"!") {
			t.Errorf("no case fires %s", m[1])
		}
	}
}

// runPromtool checks which alerts have fired by the end of the longest series.
func runPromtool(t *testing.T, promtool string, rules []byte, input series, fire []string) {
	type object = map[string]any
	var inputs, samples []object
	end := "30m"
	for name, values := range input {
		inputs = append(inputs, object{"series": name, "values": values})
		if strings.HasSuffix(values, "x70") {
			end = "70m"
		}
	}
	for _, alert := range fire {
		severity := "warning"
		if strings.HasSuffix(alert, "!") {
			severity = "critical"
		}
		labels := fmt.Sprintf(`{alertname="Parley%s",severity="%s"}`, strings.TrimSuffix(alert, "!"), severity)
		samples = append(samples, object{"labels": labels, "value": 1})
	}
	const fired = `max by (alertname, severity) (max_over_time(ALERTS{alertstate="firing"}[2h]))`
	test, _ := json.Marshal(object{"rule_files": []string{"alerts.yml"}, "tests": []object{{ // JSON is YAML
		"interval": "1m", "input_series": inputs,
		"promql_expr_test": []object{{"expr": fired, "eval_time": end, "exp_samples": samples}},
	}}})
	cmd := exec.Command(promtool, "test", "rules", "test.yml")
	cmd.Dir = t.TempDir()
	for name, text := range map[string][]byte{"alerts.yml": rules, "test.yml": test} {
		if err := os.WriteFile(filepath.Join(cmd.Dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
