import idgen.Ids;
import idgen.UnavailableException;

/** A member of the mixed fleet: see fleet.py. Java cannot fork. */
final class Member {
    private Member() {
    }

    public static void main(String[] arguments) throws InterruptedException {
        Ids ids = Ids.open("snowflake");
        while (!System.out.checkError()) {
            try {
                System.out.print(ProcessHandle.current().pid() + " " + ids.nextLong() + "\n");
            } catch (UnavailableException retry) {
                System.err.println(retry.getMessage());
            }
            Thread.sleep(1);
        }
    }
}
