"""The control service of the database hosts. src/scheduler/databases.ts defines its requests and replies."""
