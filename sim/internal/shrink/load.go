package shrink

import "parley/sim/plan"

// reduceLoad makes a plan's Load smaller and simpler. Each reduction is repeated for as long as the failure persists.
func (s *shrinker) reduceLoad() {
	for _, lighten := range []func(*plan.Load){
		func(l *plan.Load) { l.Messages = 0 },
		func(l *plan.Load) { l.BusyRoom = 0 },
		func(l *plan.Load) { l.Pages /= 2 },
		func(l *plan.Load) { l.Messages /= 2 },
		func(l *plan.Load) { l.Speeds = nil },
	} {
		for was := (*plan.Load)(nil); was != s.plan().Load; {
			was = s.plan().Load
			s.reset(func(p *plan.Plan) {
				p.Load = new(*was)
				lighten(p.Load)
			})
		}
	}
}
