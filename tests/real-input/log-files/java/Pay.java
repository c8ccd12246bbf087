import java.util.logging.Level;
import java.util.logging.Logger;
import org.springframework.boot.SpringApplication;

/** Logs through java.util.logging, Spring Boot, or the implementation of Log4j's API that is on the class path. */
public class Pay {
    static final String QUERY = "cannot run select *\nfrom orders\nwhere id = 7";
    static final Exception FAILURE = new IllegalStateException("card expired\nask the bank", new Exception("declined"));

    public static void main(String[] arguments) {
        if (arguments[0].equals("jul")) {
            var logger = Logger.getLogger("shop.Pay");
            logger.info("order accepted");
            logger.severe(QUERY);
            logger.log(Level.SEVERE, "cannot pay", FAILURE);
            logger.warning("stock is low");
            return;
        }
        if (arguments[0].equals("spring")) {
            SpringApplication.run(Pay.class);
        }
        var logger = org.apache.logging.log4j.LogManager.getLogger("shop.Pay");
        logger.info("order accepted");
        logger.error(QUERY);
        logger.error("cannot pay", FAILURE);
        logger.warn("stock is low");
    }
}
