package monitor

import "github.com/prometheus/client_golang/prometheus"

// ClusterHealth is one server's assessment of the whole cluster's health, as parleyd status would print it on that server.
type ClusterHealth struct {
	Available bool
	CanLose   int
	Causes    map[string]bool // whether each possible problem is present
}

// healthSource is a Prometheus collector for the ClusterHealth that the function returns, which is nil while none is
// available.
type healthSource func() *ClusterHealth

// Describe implements prometheus.Collector. It describes no metrics, because they are absent until the first verdict.
func (healthSource) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (source healthSource) Collect(to chan<- prometheus.Metric) {
	v := source()
	if v == nil {
		return
	}
	gauge := func(name, help string, value float64, labels prometheus.Labels) {
		desc := prometheus.NewDesc("parley_"+name, help, nil, labels)
		to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}
	gauge("cluster_available", "1 if this server can confirm that the cluster accepts messages.", boolToFloat(v.Available), nil)
	gauge("cluster_can_lose", "How many voters can fail, counting only those that this server can confirm as healthy.",
		float64(v.CanLose), nil)
	for cause, isPresent := range v.Causes {
		gauge("cluster_problem", "1 if parleyd status on this server reports a finding with this cause.", boolToFloat(isPresent),
			prometheus.Labels{"cause": cause})
	}
}
