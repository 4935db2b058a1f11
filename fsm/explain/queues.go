package explain

// PurgeQueues returns the commands that empty the message queues of a compute host. From Nova 2026.1, nova-compute
// also reads compute-alt, which has the requests that continue a resize or a live migration.
func PurgeQueues(host string) string {
	return "rabbitmqctl purge_queue compute." + host + "; rabbitmqctl purge_queue compute-alt." + host
}
