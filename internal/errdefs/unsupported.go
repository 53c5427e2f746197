package errdefs

// The refusals of features of Nacos 3, for both HTTP and gRPC.
const (
	NoAIRegistry = "not supported: Nactor has no AI registry (MCP, A2A, prompts, skills); " +
		"keep a Nacos 3 server for it, and give its address to the AI client"
	NoLocks = "not supported: Nactor has no distributed locks; keep a Nacos 3 server for them, and give its address to the lock client"
)
