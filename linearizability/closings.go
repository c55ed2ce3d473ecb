package linearizability

// Servers close some devices without a call: those that are idle, or that the company's provider has signed out. A
// recorder that sees the log can say so, in an entry with the op logout. Such a line has a position and no time, so
// only the certificate can judge a history that has one.

// closingSteps returns the closings as ends of leases that also close their devices. Each stands behind
// all else at its position.
func (r *record) closingSteps() (list []*operation) {
	for _, e := range r.closings {
		o := r.expire(e)
		o.call = forever
		list = append(list, o)
	}
	return list
}

func (o *operation) isClosing() bool { return o.op == opExpire && o.call == forever }
