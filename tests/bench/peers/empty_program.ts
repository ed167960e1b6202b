// The program that `start.ts` compares with: how long the runtime itself takes.
